# A training that changes nothing. The session ends here.

- id: simulated-backup
  title: Choose a backup for the simulation
  why: >-
    Suppose that the log is lost now, and no replica has a copy. The cluster would go back to a backup. This step
    only reads the file.
  expect: The backup can be read to its last byte, and has about as many tasks as its neighbours.
  by_hand: firstlight backup list --cluster {{ cluster.name }}
  on: { host: "{{ inputs.simulated.host }}" }
  decision:
    headline: "SIMULATION: the log is lost, and no replica has a copy"
    means: >-
      You would now stop the schedulers, isolate them from Mesos, start them with a new log, and commit a backup.
      Firstlight does none of this.
  danger: reads
  confirm: key
  timeout: 300s
  inputs:
    - id: simulated
      title: Which backup would you restore?
      type: pick
      from: early
      list: backups
      value: path
      show: [age, host, fit, impact, name]
      default: first
      agreed: { answer: "{{ outputs.plans.best_backup }}", sha256: "{{ outputs.plans.base_file.sha256 }}" }
  do:
    - backup: { path: "{{ inputs.simulated.path }}", sha256: "{{ inputs.simulated.sha256 }}" }
      register: simulated_file
    - impact:
        backup: "{{ inputs.simulated.path }}"
        sha256: "{{ inputs.simulated.sha256 }}"
        schedulers: "{{ hosts.schedulers.api_url }}"
        exercise: true
      register: simulated_loss

- id: simulated-commit
  title: End the simulation
  why: A real restore shows the same list before the commit, so that you can tell the owners.
  expect: You know whom you would tell, and how you would reach them.
  by_hand: firstlight backup impact {{ inputs.simulated.path }} --cluster {{ cluster.name }}
  decision:
    headline: "SIMULATION: {{ outputs.simulated_loss.kills_text }}"
    means: >-
      This is the cost of committing {{ inputs.simulated.name }}. Whom would you tell, and how? b: try another backup.
    table: { from: simulated_loss, list: killed_jobs, show: [kills, job, after, owners] }
  danger: reads
  confirm: key
  ends:
    when: { text: "{{ inputs.course }}", is: [simulate] }
    outcome: simulated a restore of {{ inputs.simulated.name }}; nothing was changed
