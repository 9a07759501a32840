# A host has never run a scheduler.

- id: create-dirs
  title: Create the missing directories
  why: Aurora creates them at its first start, so a new host does not have them. The new log and the backup need them.
  expect: They are empty, and belong to {{ cluster.scheduler_user }}. Directories that exist stay as they are.
  by_hand: sudo install -d -o {{ cluster.scheduler_user }} {{ host.log_dir }} {{ host.backup_dir }}
  on: schedulers
  decision:
    headline: Create the scheduler's directories on {{ outputs.options.new_hosts }}
    means: >-
      They are missing, as on a new host, and will belong to {{ cluster.scheduler_user }}. If a disk with the old log is
      only not mounted, mount it instead, and go back to the diagnosis.
    table: { from: options, list: new_dirs, show: [host, missing] }
  danger: changes
  confirm: key
  idempotent: true
  undo: { unneeded: "Aurora creates the same directories at its first start" }
  do:
    - scheduler_dirs: { create: {} }
  gates:
    - files: { exists: { path: "{{ host.log_dir }}" } }
      say: the log has a directory
