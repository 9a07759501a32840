format: 1
secrets: { chat: { env: CHAT_WEBHOOK } }
defaults: { http: { method: POST } }
before_stop:
  - title: Tell the chat
    best_effort: true
    do: [http: { url: "{{ secrets.chat }}", proxy: environment, json: { text: "{{ session.current_operator }}: {{ session.status }}" } }]
  - title: Silence the pager
    best_effort: true
    do:
      - http: { url: "http://127.0.0.1:8099/silences", json: { cluster: "{{ cluster.name }}" }, capture: json }
        register: silence
    undo: [http: { method: DELETE, url: "http://127.0.0.1:8099/silences/{{ outputs.silence.id }}" }]
on_pause:
  - { title: Lift the silence, do: [undo: everything] }
  - { title: Call for help, do: [http: { url: "{{ secrets.chat }}", json: { text: "{{ session.status }}" } }] }
last_checks:
  - title: Check the shop
    gates: [{ http: { method: GET, url: "http://127.0.0.1:8099/health" }, within: 20s }]
at_end:
  - title: Tell the result
    best_effort: true
    do: [http: { url: "{{ secrets.chat }}", json: { text: "{{ session.status }}" } }]
