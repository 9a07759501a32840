# Before the first stop: find tools that would revert the changes. The runbook's `defaults` name the group.

- id: find-management
  title: Look for configuration management
  why: Puppet and similar tools put files back and start services, also in the middle of a recovery.
  expect: No active Puppet, Chef, Salt or ansible-pull. A tool that pushes its changes over ssh cannot be seen.
  by_hand: |-
    # On each host:
    pgrep -af 'puppet|chef-client|salt-minion|ansible-pull'
    sudo grep -rE 'puppet|chef|salt|ansible' /etc/cron* /var/spool/cron
    systemctl list-timers
  danger: reads
  timeout: 30s
  warning: "{{ outputs.management.warning }}"
  reminder: "{{ outputs.management.reminder }}"
  do:
    - { config_management: {}, register: management }
  watch: { config_management: { paused: true }, then: warn }

- id: pause-management
  title: Pause configuration management
  why: It would revert the changes of this session, and could start a service whose data is incomplete.
  expect: Firstlight looks again. The page of the stop names every tool that is still active.
  by_hand: Pause it on every host, and switch it on again after the last step.
  when: { say: configuration management is active, text: "{{ outputs.management.found }}", is: ["yes"] }
  decision:
    headline: Pause {{ outputs.management.active }}
    warns: true
    means: >-
      It can put files back, remove a start block, and start services. Pause it on these hosts, and then continue:
      Firstlight looks again, and reminds you at the end.
    costs: "{{ outputs.management.how }}"
  danger: reads
  confirm: key
  timeout: 30s
  do:
    - config_management: {}
