# SPDX-License-Identifier: Apache-2.0
"""A real Kubernetes cluster on the hosts of docker_hosts.py.

    with Lab() as lab:
        cluster = Kubernetes(lab, 3)
        cluster.first.aurora_image("localhost/aurora:1")
        cluster.load("localhost/aurora:1")
        cluster.first.do("deploy/kubernetes/apply localhost/aurora:1")

Each host has a kubelet, containerd, kube-proxy, a routed bridge and three local volumes. The first
also runs the control plane and CoreDNS as plain processes, and a Docker Engine for making images.
"""

from __future__ import annotations

import json
from typing import Any

from docker_hosts import Host, Lab, Unavailable, from_conda, require
from harness import TimedOut, wait_until

VERSION = "1.34.3"
FIRST = "10.0.0.101"
PKI, CONFIG = "/etc/kubernetes/pki", "/etc/kubernetes/super-admin.conf"
SOCKET = "/run/cri/cri.sock"
CONTAINERD = f"""version = 2
root = "/var/lib/cri"
state = "/run/cri"
grpc.address = "{SOCKET}"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:latest"
restrict_oom_score_adj = true # pods get no protection from the machine's OOM killer
disable_apparmor = true
cni.bin_dir = "/usr/lib/cni"
"""
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
    "containerRuntimeEndpoint": f"unix://{SOCKET}", "cgroupDriver": "cgroupfs",
    "failCgroupV1": False, "failSwapOn": False, "oomScoreAdj": 0,
    "clusterDNS": [FIRST], "clusterDomain": "cluster.local",
    "authentication": {"x509": {"clientCAFile": f"{PKI}/ca.crt"}},
    "syncFrequency": "5s",  # how soon a changed Secret reaches its pods
}
# Caches answers for 30 s, as many clusters do.
COREFILE = f""".:53 {{
    reload 2s
    kubernetes cluster.local in-addr.arpa {{
        kubeconfig {CONFIG}
        ttl 30
    }}
    cache 30
}}
"""


def await_success(host: Host, command: str, log: str) -> None:
    try:
        wait_until(lambda: host.run(command, 20)[0] == 0, 180, command)
    except TimedOut as error:
        raise Unavailable(f"no Kubernetes can start: {host.log(log)[-300:]}") from error


class Kubernetes:
    """Has the hosts k1, k2 and so on, which are ready for pods. It ends with its lab."""

    def __init__(self, lab: Lab, count: int = 1) -> None:
        require("containerd", "ctr", "conntrack", "/usr/lib/cni/bridge")
        programs = [from_conda("kube-apiserver", VERSION, "kubernetes-server"),
                    from_conda("kubectl", VERSION, "kubernetes-client"),
                    from_conda("etcd", "3.4.16"), from_conda("coredns", "1.8.4")]
        self.lab = lab
        self.hosts = [lab.host(f"k{number}", f"10.0.0.{100 + number}")
                      for number in range(1, count + 1)]
        for host in self.hosts:
            host.variables["PATH"] += "".join(f":{program.parent}" for program in programs)
            # Over WebSocket, `kubectl exec` can discard the output of a command that is quick.
            host.variables["KUBECTL_REMOTE_COMMAND_WEBSOCKETS"] = "false"
        self.first = self.hosts[0]
        self.first.start_engine()
        self.first.web_image("localhost/web")
        self.first.build("localhost/pause", 'FROM localhost/web\nCMD ["sleep", "100000"]')
        self.start_control_plane()
        for host in self.hosts:
            self.connect(host)
            self.start_kubelet(host)
        self.add_volumes()
        self.load("localhost/pause")
        for host in self.hosts:
            await_success(host, f"kubectl wait --for condition=Ready node/{host.name}", "kubelet")
        await_success(self.first, "kubectl get serviceaccount default", "controllers")

    def apply(self, *objects: dict[str, Any]) -> None:
        self.first.do("kubectl apply -f -", input="".join(map(json.dumps, objects)))

    def get(self, what: str) -> Any:
        return json.loads(self.first.do(f"kubectl get {what} -o json"))

    def load(self, tag: str) -> None:
        """Copies an image from the first host's Docker Engine to the containerd of each host."""
        archive = self.lab.folder / "image.tar"
        self.first.do(f"docker save -o {archive} {tag}")
        for host in self.hosts:
            host.do(f"ctr -a {SOCKET} -n k8s.io images import {archive}")

    def extend_corefile(self, text: str) -> None:
        """CoreDNS reads the change within seconds."""
        self.first.write("/etc/Corefile", COREFILE + text)

    def start_control_plane(self) -> None:
        first = self.first
        for phase in ("certs all", "kubeconfig super-admin"):
            first.do(f"kubeadm init phase {phase} --apiserver-advertise-address {FIRST} "
                     f"--kubernetes-version {VERSION}")
        first.spawn("etcd --data-dir /var/lib/etcd", "etcd")
        first.spawn(
            f"kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address {FIRST} "
            f"--service-cluster-ip-range 10.96.0.0/16 --client-ca-file {PKI}/ca.crt "
            f"--tls-cert-file {PKI}/apiserver.crt --tls-private-key-file {PKI}/apiserver.key "
            f"--kubelet-client-certificate {PKI}/apiserver-kubelet-client.crt "
            f"--kubelet-client-key {PKI}/apiserver-kubelet-client.key "
            "--kubelet-preferred-address-types InternalIP "
            f"--service-account-key-file {PKI}/sa.pub --service-account-issuer https://{FIRST} "
            f"--service-account-signing-key-file {PKI}/sa.key", "apiserver")
        await_success(first, f"kubectl --kubeconfig {CONFIG} get --raw /readyz", "apiserver")
        common = f"--kubeconfig {CONFIG} --leader-elect=false"
        first.spawn(f"kube-controller-manager {common} --root-ca-file {PKI}/ca.crt", "controllers")
        first.spawn(f"kube-scheduler {common}", "scheduler")
        self.extend_corefile("")
        first.spawn("coredns -conf /etc/Corefile", "coredns")

    def connect(self, host: Host) -> None:
        """Gives the host access to the API server, and routes to the other hosts' pods."""
        for path in (CONFIG, f"{PKI}/ca.crt"):
            host.write(path, self.first.do(f"cat {path}"))
        host.do(f"install -D {CONFIG} ~/.kube/config; iptables -P FORWARD ACCEPT\n"
                "echo 1 >/proc/sys/net/ipv4/ip_forward")
        for number, other in enumerate(self.hosts, 1):
            subnet = f"10.244.{number}.0/24"
            if other is not host:
                host.do(f"ip route add {subnet} via {other.address}")
                continue
            bridge = {"type": "bridge", "bridge": "cni0", "isDefaultGateway": True,
                      "hairpinMode": True, "ipam": {"type": "host-local", "subnet": subnet}}
            host.write("/etc/cni/net.d/10.conflist",
                       json.dumps({"cniVersion": "0.4.0", "name": "pods", "plugins": [bridge]}))

    def start_kubelet(self, host: Host) -> None:
        host.write("/etc/cri.toml", CONTAINERD)
        host.spawn("containerd -c /etc/cri.toml", "cri")
        await_success(host, f"ctr -a {SOCKET} version", "cri")
        host.write("/etc/kubelet.json", json.dumps(KUBELET))
        host.spawn(f"kubelet --kubeconfig {CONFIG} --config /etc/kubelet.json "
                   f"--node-ip {host.address}", "kubelet")
        # A limit of 0 keeps kube-proxy from resizing the machine's connection table.
        host.spawn(f"kube-proxy --kubeconfig {CONFIG} --cluster-cidr 10.244.0.0/16 "
                   "--conntrack-max-per-core 0 --oom-score-adj 0", "proxy")

    def add_volumes(self) -> None:
        objects: list[dict[str, Any]] = [{
            "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass",
            "metadata": {"name": "local",
                         "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "provisioner": "kubernetes.io/no-provisioner",
            "volumeBindingMode": "WaitForFirstConsumer"}]
        for host in self.hosts:
            host.do("mkdir -p /var/volumes/0 /var/volumes/1 /var/volumes/2")
            on_host = {"key": "kubernetes.io/hostname", "operator": "In", "values": [host.name]}
            affinity = {"required": {"nodeSelectorTerms": [{"matchExpressions": [on_host]}]}}
            objects += [{
                "apiVersion": "v1", "kind": "PersistentVolume",
                "metadata": {"name": f"{host.name}-{number}"},
                "spec": {"storageClassName": "local", "capacity": {"storage": "1Gi"},
                         "accessModes": ["ReadWriteOnce"], "nodeAffinity": affinity,
                         "local": {"path": f"/var/volumes/{number}"}}} for number in range(3)]
        self.apply(*objects)
