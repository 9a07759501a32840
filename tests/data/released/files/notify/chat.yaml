conditions:
  for-real: { mode: recovery }
steps:
- id: send
  title: Send the stock
  when: for-real
  best_effort: true
  do:
    - http:
        method: POST
        url: "{{ secrets.chat }}"
        query: { room: "sales & stock" }
        json: { shop: "{{ cluster.name }}", stock: { $json: "{{ remaining.servers.outputs.stock }}" } }
