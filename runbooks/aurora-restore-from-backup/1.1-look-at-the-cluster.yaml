# Prepare: look at the cluster.
#
# These steps only read. A problem of a later step is only noted here, so that it cannot hide the diagnosis.

conditions:
  has_log_file: { say: the scheduler has a log file, not: { any: [names_no_log_file, { text: "{{ outputs.dirs.no_log_file }}", known: true }] } }
  has_run_before: { say: the host is not new, not: { text: "{{ outputs.dirs.never_ran }}", known: true } }

steps:
- id: running-tasks
  title: Count the running tasks
  why: >-
    The Mesos master knows which tasks really run, even while every scheduler is down. At the end, Firstlight
    compares this count with a new one.
  expect: >-
    The number of running tasks. If the master cannot say, the recovery goes on, but Firstlight cannot predict which
    tasks it kills.
  by_hand: "curl -sL MASTER/state   # MASTER: one of {{ cluster.master_url }}"
  danger: reads
  may_skip: true
  timeout: 40s
  do:
    - master: {}
      register: before

- id: early-backups
  title: Check the backups
  why: >-
    Each scheduler has only the backups that it wrote while it was leader. Without a recent backup that can be
    read, a restore makes little sense.
  expect: >-
    At least one usable backup of the age that you expect. File names are in the time zone of their host; ages
    come from the time inside the files.
  by_hand: ls -l {{ host.backup_dir }}
  on: schedulers
  danger: reads
  may_skip: true
  # It ends by itself after two minutes without progress.
  timeout: 12h
  do:
    - backups: {}
      register: early

- id: own-backups
  title: Check the backup on this machine
  why: You have named it with --backup. It counts like a backup on a host.
  expect: It can be read to its last byte.
  by_hand: firstlight backup inspect BACKUP
  when: has_local_backups
  danger: reads
  may_skip: true
  timeout: 30min
  do:
    - { local_backups: {}, register: early }

- id: watch-leader
  title: Watch who leads
  why: >-
    Without a quorum, leaders come and go, and ZooKeeper's election nodes show it within seconds. No scheduler has
    been stopped yet.
  expect: >-
    One leader that stays and is advertised, or none. Every change has its time, and so has any gap in which
    ZooKeeper did not answer.
  by_hand: "zkCli.sh -server {{ cluster.zookeeper }} ls {{ cluster.serverset_path }}   # several times"
  when: has_zookeeper
  danger: reads
  may_skip: true
  timeout: 60s
  do:
    - leadership:
        among: schedulers
        url_var: api_url
        connect: "{{ cluster.zookeeper }}"
        path: "{{ cluster.serverset_path }}"
        for: 10s
      register: watched

- id: logs
  title: Read the schedulers' logs
  why: >-
    If the log lost its quorum, the schedulers' logs show it. Leaders come and go, and replicas in different
    states answer the recover requests.
  expect: >-
    The number of lines of each kind, and how often the leader changed. In a healthy cluster one leader stays, and
    the replicas vote.
  by_hand: |-
    grep -c -e 'recover request' -e 'recover response' {{ host.log_file }}
    grep -e 'Elected as leading' -e 'committing suicide' {{ host.log_file }}
  on: schedulers
  danger: reads
  may_skip: true
  timeout: 120s
  do:
    - { scheduler_dirs: { look: { log_file: "{{ host.log_file }}", service: scheduler } }, may_fail: true, register: dirs }
    - log_lines: {}
      when: { all: [has_run_before, has_log_file] }
      register: logs

- id: log-path
  title: Check the path of an empty log
  why: With a wrong log_dir in the inventory, a healthy log looks lost.
  expect: The scheduler and its last start name no other directory. Skip this step only if you have moved the log on purpose.
  by_hand: grep native_log_file_path {{ host.log_file }} | tail -n 1
  on: schedulers
  danger: reads
  may_skip: true
  timeout: 180s
  do:
    - { log_path: { if_empty: "{{ host.log_file }}" }, register: paths }

- id: replicas
  title: Check each replica of the log
  why: >-
    A scheduler that starts hides damage. If the file CURRENT is missing, it deletes the old tables; damaged
    entries are dropped without a message. Firstlight therefore checks every log before any scheduler starts. It
    changes nothing.
  expect: >-
    One line for each replica, with its status, its positions and any damage. Healthy replicas are VOTING, and end
    at about the same position.
  by_hand: |-
    # Work on a copy.
    copy=$(mktemp -d) && sudo cp -a {{ host.log_dir }}/. "$copy" && sudo mesos-log read --path="$copy"
  on: schedulers
  danger: reads
  timeout: 300s
  do:
    - replica: {}
      register: replicas

- id: frameworks
  title: Look for other frameworks and replicas
  why: >-
    A scheduler that starts with an empty log registers as a new framework. It then looks healthy, but the old tasks run
    without a scheduler. A replica outside the inventory could bring its old state back later.
  expect: >-
    One id in the logs and the backups, and no other framework of this cluster with tasks at the master. ZooKeeper lists
    only the inventory's hosts.
  by_hand: |-
    firstlight backup inspect BACKUP   # its framework id
    curl -sL MASTER/frameworks         # also inactive ones; MASTER is one of {{ cluster.master_url }}
    zkCli.sh -server {{ cluster.zookeeper }} ls {{ cluster.log_group_path }}
  danger: reads
  timeout: 40s
  warning: "{{ outputs.frameworks.warning }}"
  watch: { frameworks: { replicas: replicas, earlier: frameworks, none_new: true }, then: warn, until: commit }
  do:
    - { log_group: {}, when: has_zookeeper, may_fail: true, register: registered }
    - frameworks: { replicas: replicas, backups: early }
      register: frameworks
    # The first count may be that of another cluster.
    - master: { frameworks: frameworks }
      when: { say: the master has several frameworks of Aurora, text: "{{ outputs.frameworks.several }}", is: ["yes"] }
      register: before
    - { newest_backup: { replicas: replicas }, register: newest }

- id: judge
  title: Diagnose the log
  why: >-
    A write needs {{ cluster.quorum }} voting replicas. With fewer, the schedulers ask each other forever. A quorum of blank
    replicas is worse, because it overrules the one that still has the data. Leaders also come and go if the Mesos
    master does not register them, and then the log is not the cause.
  expect: A verdict with its reasons, and who led when. It warns you if reinitializing the log would destroy the only good copy.
  by_hand: >-
    Answer the three questions. After one “yes” or “unsure”, the log has to be reinitialized, unless a replica has
    the only good copy.
  warning: "{{ outputs.verdict.start_error }}"
  danger: reads
  confirm: key
  with: begin
  inputs:
    - id: flapping
      title: Does the leadership keep changing?
      type: yes_no_unsure
      default: unsure
    - id: messages
      title: Do the logs show unusual replica messages?
      type: yes_no_unsure
      default: unsure
    - id: damaged
      title: Is the log missing or corrupt on any replica?
      type: yes_no_unsure
      default: unsure
  do:
    - verdict:
        replicas: replicas
        logs: logs
        watched: watched
        flapping: "{{ inputs.flapping }}"
        messages: "{{ inputs.messages }}"
        damaged: "{{ inputs.damaged }}"
      register: verdict

- include: rare/an-answer-is-contradicted.yaml
  when: { say: the evidence contradicts an answer, text: "{{ outputs.verdict.contradicted }}", is: ["yes"] }

- id: try-routes
  title: Try both routes
  why: >-
    The official route edits the flags, and calls Aurora's API. The direct route needs neither: it writes the backup into
    the logs.
  expect: What each route lacks on each host. Nothing is changed, and no problem stops this step.
  by_hand: firstlight doctor {{ cluster.name }}
  on: schedulers
  danger: reads
  timeout: 30s
  do:
    - possible: { plan: { route: official, plan_at_rest: restore }, steps: [start-normal] }
      may_fail: true
      register: official_steps
    - { aurora_login: {}, may_fail: true, register: login }
    - possible: { plan: { route: direct, plan_at_rest: restore, backup: first }, steps: [start-normal] }
      may_fail: true
      register: direct_steps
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
      may_fail: true
      register: running_fits
    - flags:
        file:
          where_given:
            cluster_name: "{{ cluster.name }}"
            native_log_file_path: "{{ host.log_dir }}"
            native_log_quorum_size: "{{ cluster.quorum }}"
            backup_dir: "{{ host.backup_dir }}"
      may_fail: true
      register: file_fits
    - flags:
        file:
          version: "{{ cluster.version }}"
          has: { mesos_master_address: "{{ cluster.mesos_master_address }}" }
          where_given: { http_port: "{{ host.http_at }}" }
      may_fail: true
      register: master_fits
    - { port: { reachable: {} }, may_fail: true, register: port }
    - { scheduler_dirs: { look: { log_file: "{{ host.log_file }}", service: scheduler } }, may_fail: true, register: dirs }
    - { scheduler_dirs: { readable: { listed: early } }, may_fail: true, register: access }

- include: rare/the-inventory-is-wrong.yaml

- include: rare/memory-is-short.yaml
  when: { say: the memory may not be enough, text: "{{ outputs.newest.little_memory }}", known: true }

- id: early-replay
  title: Compare the ways to recover
  why: >-
    A damaged log usually still has changes from after the backup. Firstlight builds every state that the files allow, and
    compares it with the running tasks. If the log is good, it saves the recent changes before Aurora truncates them.
  expect: >-
    Each plan with the tasks that it kills, and the jobs, releases, quotas and cron jobs that it loses. With a good log,
    the changes that can be undone.
  by_hand: |-
    firstlight backup replay BACKUP --log LOG_COPY --cluster {{ cluster.name }} --to NEW_BACKUP
    firstlight log dump LOG_COPY   # the recent changes
  danger: reads
  may_skip: true
  timeout: 30min
  do:
    - rebuilt_log: { replicas: replicas, around: "{{ outputs.verdict.host }}", begin: none, master: "{{ cluster.master_url }}", logs: logs }
      when: seems_recoverable
      register: early_log
    - recovery_plans: { backups: early, replicas: replicas, newest: newest, rebuilt: early_log }
      when: { not: wants_earlier_state }
      register: plans
    - recovery_plans: { backups: early, replicas: replicas, newest: newest, undo: true }
      when: wants_earlier_state
      register: plans
  watch: { no_new_facts: { since: plans }, when: { text: "{{ outputs.plans.master_lists }}", is: ["no"] }, until: decide }

- id: compare-routes
  title: Compare the routes, and list the plans
  why: If only the direct route can work, Firstlight recommends it, unless Puppet or a similar tool could start a scheduler.
  expect: Both routes pass their checks.
  by_hand: Take the official route, unless the flags cannot be edited or the API refuses you.
  danger: reads
  timeout: 120s
  warning: "{{ outputs.options.warning }}"
  reminder: "{{ outputs.options.no_log_file }}"
  do:
    - { config_management: {}, register: tools }
    - { newest_backup: { master: "{{ cluster.master_url }}" }, may_fail: true, register: accepted }
    - { can_start: { only_notes: true }, may_fail: true, register: could_start }
    - plans:
        offer:
          verdict: verdict
          newest: newest
          mode: "{{ session.mode }}"
          practice: "{{ session.practice }}"
          limit: "{{ inputs.kills_at_most }}"
          official: official_steps
          direct: direct_steps
          login: login
          dirs: dirs
          shared: [accepted, master_fits, port]
          readable: access
          starts: could_start
          paths: paths
          management: tools
      register: options
