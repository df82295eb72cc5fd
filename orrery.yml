server: true
bootstrap-expect: 1
node-name: saved
encrypt: c2F2ZWQgZGF0YSBvZiBhIHJlbGVhc2UsIDMyIGJ5dGU=
api-token-file: tokens
