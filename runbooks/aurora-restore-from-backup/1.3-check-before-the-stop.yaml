# Prepare: check that the chosen plan can run to its end, while nothing is stopped yet.

conditions:
  plan_loses_nothing: { say: the plan loses nothing, text: "{{ outputs.plan.plan.loses_nothing }}", is: ["yes"] }
  updates_go_on: { say: the plan has rolling updates, not: { text: "{{ outputs.plan.plan.updates }}", is: [""] } }
  chose_official_route: { say: you chose a backup and the official route, not: { any: [chose_direct_route, chose_log] } }

steps:
- id: can-start
  title: Check that the schedulers can start
  why: >-
    Every plan ends with a start. A scheduler ends at once if it does not know a flag, cannot write its directories, or finds
    one of its ports taken. A running scheduler may have been started before such a fault was made.
  expect: No fault on any host. If the others are a quorum, you can also continue without a host.
  by_hand: firstlight doctor {{ cluster.name }}
  danger: reads
  holds_until: stop-schedulers
  warning: "{{ outputs.starts.warning }}"
  gates:
    - can_start: {}
      register: starts
      say: each scheduler can start
      needs_repair: host
      every: 5s
      within: 30s

- id: way-is-open
  title: Check that the later steps can run
  why: >-
    Problems that would stop you in the middle of the outage show up here, before anything is stopped. Examples
    are flags that cannot be edited, a log that cannot be renamed, a full disk, and a missing password. Firstlight
    also compares the inventory with the schedulers.
  expect: >-
    No problem on any host. Otherwise each problem is listed with its step. If the inventory is wrong, correct it,
    and continue with firstlight resume last --inventory FILE. To take the other route, go back. A scheduler that is down is no problem.
  by_hand: firstlight doctor {{ cluster.name }}
  on: schedulers
  danger: reads
  warning: "{{ outputs.plan.risk }}"
  gates:
    - possible: { plan: { route: official, plan_at_rest: restore }, steps: [start-normal] }
      say: each host has what the later steps need
      when: chose_official_route
      needs_repair: host
      every: 5s
      within: 30s
    - flags:
        running:
          version: "{{ cluster.version }}"
          where_given:
            cluster_name: "{{ cluster.name }}"
            http_port: "{{ host.http_at }}"
            native_log_file_path: "{{ host.log_dir }}"
            native_log_quorum_size: "{{ cluster.quorum }}"
            native_log_zk_group_path: "{{ cluster.log_group_path }}"
            serverset_path: "{{ cluster.serverset_path }}"
            backup_dir: "{{ host.backup_dir }}"
      say: the inventory matches the running scheduler
      needs_repair: host
      every: 5s
      within: 30s
    - flags:
        file:
          version: "{{ cluster.version }}"
          has: { mesos_master_address: "{{ cluster.mesos_master_address }}" }
          where_given:
            cluster_name: "{{ cluster.name }}"
            native_log_file_path: "{{ host.log_dir }}"
            native_log_quorum_size: "{{ cluster.quorum }}"
            native_log_zk_group_path: "{{ cluster.log_group_path }}"
            serverset_path: "{{ cluster.serverset_path }}"
            backup_dir: "{{ host.backup_dir }}"
      say: the flags file has the inventory's values
      needs_repair: host
      every: 5s
      within: 30s
    - port: { master_address: "{{ cluster.mesos_master_address }}" }
      say: the address of the Mesos master can be read
      needs_repair: host
      every: 5s
      within: 30s
    - aurora_login: {}
      say: no problem with the login to Aurora is known
      when: chose_official_route
      needs_repair: host
      every: 5s
      within: 30s
    - possible: { plan: { route: direct, plan_at_rest: restore, backup: first }, steps: [start-normal] }
      say: each host has what the direct route needs
      when: chose_direct_route
      needs_repair: host
      every: 5s
      within: 30s
    - possible: { plan: { plan_at_rest: copy }, steps: [start-normal] }
      say: each host has what a recovered log needs
      when: chose_log
      needs_repair: host
      every: 5s
      within: 30s
    - port: { reachable: {} }
      say: nothing is known to block the way to its port
      needs_repair: host
      every: 5s
      within: 30s
    - scheduler_dirs: { readable: { listed: early } }
      say: nothing is known to keep it from its backups
      when: chose_official_route
      needs_repair: host
      every: 5s
      within: 30s
    - scheduler_dirs: { readable: { chosen: "{{ inputs.other_backup.path }}" } }
      say: no problem with the scheduler's access to the chosen backup is known
      when: { all: [wants_other_backup, chose_official_route] }
      needs_repair: host
      every: 5s
      within: 30s
    - scheduler_dirs: { readable: { chosen: "{{ inputs.named_backup.path }}" } }
      say: no problem with the scheduler's access to the named backup is known
      when: { all: [names_backup, chose_official_route] }
      needs_repair: host
      every: 5s
      within: 30s

- id: within-limit
  title: Compare the kills with the limit of the answers file
  why: A run that would end at its limit must end before the stop. The guards of the later steps compare it again.
  expect: The plan kills no more tasks than `kills_at_most`.
  by_hand: firstlight backup impact BACKUP --cluster {{ cluster.name }}
  when: has_limit
  danger: reads
  may_skip: true
  holds_until: stop-schedulers
  # The action ends the run at once. The gate is checked again after a resume.
  do:
    - kill_limit: { plan: plan, master: "{{ cluster.master_url }}" }
  gates:
    - kill_limit: { plan: plan, master: "{{ cluster.master_url }}" }
      say: the kills are within the limit
      within: 10s

- id: plan-updates
  title: Pause the rolling updates?
  why: Aurora goes on with an update as soon as it registers, and kills its next instance. Its owner may have aborted it since.
  expect: Firstlight pauses them in a copy of the backup. Their owners resume them.
  by_hand: Right after the last start, run `aurora update pause` for each job.
  when: { all: [updates_go_on, { not: { all: [{ mode: training }, plan_loses_nothing] } }] }
  decision:
    headline: The restored state has rolling updates
    means: "Aurora goes on with them as soon as it is up, and kills their next instances: {{ outputs.plan.plan.updates }}."
  danger: reads
  confirm: key
  inputs:
    - id: pause_updates
      title: Pause the updates in the restored file?
      type: choice
      choices:
        - { choice: "yes", shown: pause them, means: "their owners resume them later", advised: updates_go_on }
        - { choice: "no", shown: let them go on, means: "they may kill more tasks" }
      default: "no"

- id: still-serves
  title: Confirm that a working cluster has to be stopped
  why: >-
    {{ cluster.name }} is up: a scheduler is registered with the Mesos master. No change has been made yet. The next steps
    stop it for everybody, and a restore kills the tasks that were started after the backup.
  expect: >-
    A reason to interrupt a cluster that works, such as a state that was overwritten. A slow scheduler, a lost leadership
    or curiosity are not reasons.
  by_hand: Ask who wants the restore and why, and write down the reason.
  when: { all: [{ mode: recovery }, { say: the cluster is up, text: "{{ outputs.before.registered }}", is: ["yes"] }] }
  decision:
    headline: "{{ cluster.name }} is still up"
    means: >-
      A scheduler is registered with the Mesos master. The next steps stop it for everybody.
    costs: |-
      {{ outputs.plan.also_lost }}
      {{ outputs.plan.stays_dead }}
    evidence: [{ step: running-tasks, as: tasks }, { step: plan, as: plan }, { step: other-backup, as: plan }, { step: choose-moment, as: plan }]
  danger: reads
  checklist:
    - id: meant
      text: The cluster is up, and I know why it has to be restored anyway.
  confirm: key

- id: unlisted
  title: Look for schedulers outside the inventory
  why: Firstlight cannot stop such a scheduler, or read its log. It would vote, and could reach Mesos with an empty log.
  expect: The inventory has at least a quorum of hosts, and every replica that is registered in ZooKeeper.
  by_hand: "zkCli.sh -server {{ cluster.zookeeper }} ls {{ cluster.log_group_path }}   # one node for each running replica"
  danger: reads
  warning: "{{ outputs.unlisted.warning }}"
  reminder: "{{ outputs.unlisted.reminder }}"
  gates:
    - unlisted_schedulers: {}
      register: unlisted
      say: the inventory has every scheduler that matters
      within: 15s

- include: rare/a-training.yaml
  when: trains_on_healthy_log
