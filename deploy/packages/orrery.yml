# /etc/orrery/orrery.yml: this member's configuration. /usr/share/doc/orrery/orrery.yml lists all keys with
# their defaults. `systemctl reload orrery` applies changes to the keys marked (reloadable).

# The cluster secret, generated when the package was installed. All members need the same one, and the user
# orrery must be able to read it.
encrypt-file: /etc/orrery/encrypt

# A single server that only this machine can reach. Keys that you set below override these three.
<<:
  server: true
  bootstrap-expect: 1
  bind-addr: 127.0.0.1:8946

# One of three servers. Uncomment these lines on each of them before its first start:
#bootstrap-expect: 3
#bind-addr: "{{ GetPrivateIP }}:8946"
#retry-join: [10.0.0.1, 10.0.0.2, 10.0.0.3]

# A member that only runs jobs. Uncomment these lines instead:
#server: false
#bootstrap-expect: 0
#bind-addr: "{{ GetPrivateIP }}:8946"
#retry-join: [10.0.0.1, 10.0.0.2, 10.0.0.3]
#tags: {role: web}

# A remote worker, which only dials out and has no cluster secret. Replace this whole file with these lines:
#connect: https://orrery.example.com
#connect-token-file: /etc/orrery/token
