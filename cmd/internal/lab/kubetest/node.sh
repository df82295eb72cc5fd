#!/usr/bin/env bash
# Runs Kubernetes until its input ends, which also happens if the test crashes. It changes no setting of this machine.
#
# The current folder has the programs in bin, and cert, key, tokens, kubeconfig and container.json. It gets the logs. The
# file pid appears when the network exists, and names a process in it.
set -euo pipefail
export PATH=$PWD/bin:/usr/sbin:/usr/bin:/sbin:/bin

# hierarchies prints a line for each cgroup hierarchy: its mount point, type and options, and the cgroup of this process.
hierarchies() {
	local point type options controllers own
	findmnt -rn -t cgroup,cgroup2 -o TARGET,FSTYPE,FS-OPTIONS | while read -r point type options; do
		while IFS=: read -r _ controllers own; do
			case $type:,$options, in
			cgroup:*,$controllers,*) echo "$point $type $options $own" ;;
			cgroup2:*) [ -n "$controllers" ] || echo "$point $type rw $own" ;;
			esac
		done </proc/self/cgroup
	done
}

# enter makes a process the only one in each of some new cgroups.
enter() {
	local pid=$1 group setting
	for group in "${@:2}"; do
		mkdir "$group"
		for setting in cpuset.cpus cpuset.mems; do
			[ ! -e "$group/cpuset.cpu_exclusive" ] || cat "$group/../$setting" >"$group/$setting"
		done
		echo "$pid" >"$group/cgroup.procs"
	done
}

# remove deletes cgroups with all below them. The kernel takes a moment to release one whose processes have ended.
remove() {
	local group
	for group; do
		for _ in {1..100}; do
			[ -d "$group" ] || break
			find "$group" -depth -type d -delete 2>/dev/null || sleep 0.1
		done
	done
}

outside() {
	hierarchies >hierarchies
	local groups
	awk -v name="kubetest-$$" '{ print $1 $4 "/" name }' hierarchies >cgroups
	mapfile -t groups <cgroups
	(
		enter "$BASHPID" "${groups[@]}"
		echo "$BASHPID" >pid.new
		exec unshare --mount --net --pid --uts --ipc --cgroup --fork --kill-child --mount-proc --propagation private bash "$0" inside
	) </dev/null &
	read -r _ || true
	kill -KILL $! 2>/dev/null || true
	wait
	remove "${groups[@]}"
}

# hide_machine leaves nothing writable that the kubelet or containerd would change for the whole machine.
hide_machine() {
	local point type options folder setting
	umount --recursive --lazy /sys
	mount -t sysfs -o ro sysfs /sys
	mount -t tmpfs tmpfs /sys/fs/cgroup
	while read -r point type options _; do
		mkdir -p "$point"
		mount -t "$type" -o "${options%,release_agent=*}" "$type" "$point"
	done <hierarchies

	mount -t tmpfs tmpfs /run
	for folder in /var/lib /var/log; do
		mkdir -p ".$folder"
		mount --bind ".$folder" "$folder"
	done

	echo nameserver 10.88.0.1 >/run/resolv.conf # containerd looks up an image's own registry if the test's lacks it
	mount --bind /run/resolv.conf /etc/resolv.conf

	mount --bind /proc/sys/net /proc/sys/net # these belong to the network namespace
	mount --rbind /proc/sys /proc/sys
	mount -o remount,bind,ro /proc/sys
	for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1; do # the kubelet demands them
		echo "${setting#*=}" >"/run/$(basename "${setting%=*}")"
		mount --bind "/run/$(basename "${setting%=*}")" "/proc/sys/${setting%=*}"
	done
	mount --make-rshared /
}

# Pods reach the API server at the address of its service, without kube-proxy. There is no default route.
create_network() {
	hostname node
	ip link set lo up
	ip address add 10.96.0.1/32 dev lo
	ip link add cni0 address 02:00:00:00:00:01 type bridge
	ip address add 10.88.0.1/16 dev cni0
	ip link set cni0 up
	mv pid.new pid
}

configure() {
	mkdir cni
	cat >cni/pods.conflist <<-END
		{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isGateway": true,
			"ipam": {"type": "host-local", "subnet": "10.88.0.0/16", "routes": [{"dst": "10.96.0.0/24"}]}}]}
	END
	cat >containerd.toml <<-END
		version = 2
		disabled_plugins = ["io.containerd.internal.v1.opt"]
		grpc.address = "$PWD/containerd.sock"
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "pause:1"
		disable_apparmor = true
		restrict_oom_score_adj = true
		cni = {bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni"}
		registry.mirrors."*".endpoint = ["http://127.0.0.1:5000"]
		containerd.runtimes.runc = {runtime_type = "io.containerd.runc.v2", base_runtime_spec = "$PWD/container.json"}
	END
	cat >kubelet.yaml <<-END
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		containerRuntimeEndpoint: unix://$PWD/containerd.sock
		volumePluginDir: $PWD/volume-plugins
		tlsCertFile: $PWD/cert
		tlsPrivateKeyFile: $PWD/key
		authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
		authorization: {mode: AlwaysAllow}
		cgroupDriver: cgroupfs
		failCgroupV1: false
		failSwapOn: false
		protectKernelDefaults: true
		makeIPTablesUtilChains: false
		oomScoreAdj: 0
		clusterDNS: [10.88.0.1]
		clusterDomain: cluster.local
		resolvConf: ""
		registryPullQPS: 0
		serializeImagePulls: false
		imageGCHighThresholdPercent: 100
		evictionHard: {memory.available: 100Mi}
		containerLogMonitorInterval: 3s
		volumeStatsAggPeriod: 5s
	END
}

# start runs a program in the background, with a log of its name.
start() { GOGC=400 "$@" >"$1.log" 2>&1 & }

inside() {
	hide_machine
	create_network
	configure
	local clients=unix://clients:0 peers=unix://peers:0 # sockets in this folder; etcd demands a port
	start etcd --data-dir=data --unsafe-no-fsync --enable-grpc-gateway=false \
		--listen-client-urls=$clients --advertise-client-urls=$clients \
		--listen-peer-urls=$peers --initial-advertise-peer-urls=$peers --initial-cluster=default=$peers
	start containerd --config containerd.toml
	until [ -e clients:0 ] && [ -e containerd.sock ]; do sleep 0.1; done

	start kube-apiserver --etcd-servers=$clients --advertise-address=10.88.0.1 --secure-port=443 \
		--tls-cert-file=cert --tls-private-key-file=key --token-auth-file=tokens --authorization-mode=RBAC \
		--service-account-key-file=key --service-account-signing-key-file=key --service-account-issuer=https://10.96.0.1 \
		--kubelet-certificate-authority=cert --kubelet-preferred-address-types=InternalIP \
		--endpoint-reconciler-type=none --service-cluster-ip-range=10.96.0.0/24
	until [ -e api-is-ready ]; do sleep 0.1; done

	local common=(--kubeconfig=kubeconfig --leader-elect=false --secure-port=0 --kube-api-qps=100)
	start kube-scheduler "${common[@]}"
	start kube-controller-manager "${common[@]}" --root-ca-file=cert --service-account-private-key-file=key \
		--flex-volume-plugin-dir="$PWD/volume-plugins"
	start kubelet --config=kubelet.yaml --kubeconfig=kubeconfig --node-ip=10.88.0.1
	wait -n # the end of any program ends them all
}

"${1:-outside}"
