# defaults.snapshot is the backup of a server of release 1.3.0, after `orrery job apply` of this file.
- {name: pipe, schedule: "@manually", command: "cat /missing | gzip"}
- {name: get, schedule: "@manually", http: {url: "http://localhost/search", body: "q=1"}}
- {name: file, schedule: "@manually", params: {path: {}}, http: {url: 'http://localhost/files/{{param "path"}}'}}
- {name: pod, schedule: "@manually", kubernetes: {image: app, pod: {spec: {containers: [{name: app}, {name: proxy, image: proxy}]}}}}
- {name: publish, schedule: "@manually", nats: {url: "nats://localhost", subject: orders}}
- {name: alarm, needs: [{job: pipe, on: failure_or_loss}], command: "true"}
