- id: final
  title: Confirm the list
  with: early
  inputs:
    - id: list
      title: Which list?
      type: choice
      choices: [summer, winter]
      default: summer
      agreed: { answer: "{{ inputs.planned }}", unattended: { mode: recovery } }
- id: write
  title: Write the settings
  on: servers
  danger: changes
  confirm: { type: "move {{ cluster.name }}" }
  do:
    - edit: { set: { file: "{{ host.dir }}/shop.ini", section: prices, lines: { list: "{{ inputs.list }}" } } }
  gates:
    - files: { exists: { path: "{{ host.dir }}/ready" } }
      may_override: false
      within: 2s
- include: check.yaml
