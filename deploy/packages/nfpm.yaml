# The deb, rpm and apk packages, from the files that ./pack lays out. Each script lists the arguments that the
# three formats call it with.
name: orrery
arch: ${ARCH}
platform: linux
version: ${VERSION}
maintainer: The Orrery authors <orrery-scheduler@users.noreply.github.com>
description: |-
  Distributed job scheduler, cron for a cluster
  Orrery runs each job once per due time on a cluster of machines, even when
  machines fail. It supports Dkron's HTTP API and configuration.
homepage: https://github.com/orrery-scheduler/orrery
license: Apache-2.0
section: admin
disable_globbing: true

contents:
  - {src: out/packages.root/usr, dst: /usr, type: tree}
  # In the deb, postinstall creates this file: dpkg would stop an unattended upgrade to ask about an edited one.
  - &configuration
    src: deploy/packages/orrery.yml
    dst: /etc/orrery/orrery.yml
    type: config|noreplace
    file_info: {mode: 0640, group: orrery}
    packager: rpm
  - {<<: *configuration, packager: apk}
  - {src: deploy/packages/openrc, dst: /etc/init.d/orrery, packager: apk, file_info: {mode: 0755}}
  # Holds the cluster secret and TLS keys.
  - dst: /etc/orrery
    type: dir
    file_info: {mode: 0750, group: orrery}

scripts:
  preinstall: out/packages.root/scripts/preinstall
  postinstall: out/packages.root/scripts/postinstall
  preremove: out/packages.root/scripts/preremove
  postremove: out/packages.root/scripts/postremove

apk:
  scripts:
    postupgrade: out/packages.root/scripts/postinstall

rpm:
  buildhost: localhost

overrides:
  deb:
    depends: [passwd, init-system-helpers]
    recommends: [ca-certificates]
  rpm:
    depends: [shadow-utils]
