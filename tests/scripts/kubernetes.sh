#!/usr/bin/env bash
# An operator follows the manual against a real Kubernetes API server and its controllers: once with the manifests, and once
# with the Helm chart. There is no scheduler and no kubelet, so pods are created and admitted, but none runs.
# `just journeys kubernetes` starts this, with the program in CAMPANILE_BIN.
set -eEuo pipefail

# In these namespaces there is only loopback, and all servers end with the script.
if (($$ != 1)); then exec unshare --map-root-user --net --pid --mount-proc --kill-child "$0"; fi
ip link set lo up

root=$(realpath "$(dirname "$0")/../..")
program=$(realpath "$CAMPANILE_BIN")
page=$root/docs/operate/install-kubernetes.md
work=$root/target/tmp/kubernetes
rm -rf "$work"
mkdir -p "$work"
cd "$work"
unset "${!HELM_@}" "${!XDG_@}" "${!CAMPANILE_@}"
export PATH=$root/target/tools/kubernetes/bin:$PATH HOME=$work KUBECONFIG=$work/kubeconfig no_proxy='*' NO_PROXY='*'
trap 'echo "failed in ${FUNCNAME[*]:-main}: $BASH_COMMAND. The logs are in $work" >&2' ERR
trap 'exit 130' INT TERM

# It only detects a hang.
deadline_seconds=180

eventually() {
    local end=$((SECONDS + deadline_seconds))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < end)) || { "$@"; return; }
        sleep 0.5
    done
}

# has VALUE JSONPATH OBJECT...
has() {
    local found
    found=$(kubectl get "${@:3}" -o "jsonpath=$2") || return
    [ "$found" = "$1" ] || { echo "${*:3}: $2 is '$found', and should be '$1'" >&2 && return 1; }
}

# are NAMES KINDS
are() { has "$1" '{.items[*].metadata.name}' "$2"; }

# refused REASON COMMAND...
refused() {
    if "${@:2}" >refusal 2>&1; then echo "not refused: ${*:2}" >&2 && return 1; fi
    grep -F "$1" refusal || { cat refusal >&2 && return 1; }
}

# Prints the page's first block with these words.
block() {
    awk -v words="$1" '
        /^```$/ && index(text, words) { printf "%s", text; found = 1; exit }
        { text = /^```/ ? "" : text $0 "\n" }
        END { exit !found }' "$page"
}

# Runs the page's first block with these words.
follow() {
    local commands
    commands=$(block "$1")
    eval "$commands"
}

# Runs the command in the page's prose that begins with these words.
follow_inline() {
    local command
    command=$(grep -oP -m1 "\`\K$1[^\`]*" "$page")
    eval "$command"
}

campanile() { "$program" "$@" >/dev/null; }

kubectl() {
    case "$way $*" in
    "helm apply -f campanile.yaml") follow_inline "helm upgrade" ;;
    # These two need a running container. The pod that they name must exist.
    "$way exec "* | "$way cp "*) kubectl get pod -o name "$(grep -oP 'campanile-\w+' <<<"$*")" ;;
    "$way rollout "* | "$way wait "* | "$way delete "*) command kubectl "$@" --timeout=${deadline_seconds}s ;;
    "$way apply "*) command kubectl "$@" --validate=strict --warnings-as-errors ;;
    *) command kubectl "$@" ;;
    esac
}

# Stands in for the kubelets, so that rollouts go on.
report_pods_ready() {
    local status='{"status": {"phase": "Running",
        "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": "2020-01-01T00:00:00Z"}]}}'
    kubectl get pods --all-namespaces --watch --output-watch-events --no-headers | while read -r event namespace pod _; do
        # The pod may be deleted already.
        [ "$event" != ADDED ] || kubectl patch pod "$pod" -n "$namespace" --subresource=status -p "$status" || true
    done
}

start_control_plane() {
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=admin/O=system:masters -addext subjectAltName=IP:127.0.0.1 \
        -keyout tls.key -out tls.pem 2>openssl.log
    etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \
        --listen-peer-urls http://127.0.0.1:2380 &>etcd.log &
    # The watch cache needs a newer etcd.
    kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1 \
        --endpoint-reconciler-type none --service-cluster-ip-range 10.0.0.0/24 --authorization-mode RBAC \
        --tls-cert-file tls.pem --tls-private-key-file tls.key --client-ca-file tls.pem \
        --service-account-issuer https://127.0.0.1:6443 --service-account-key-file tls.key \
        --service-account-signing-key-file tls.key --watch-cache=false &>apiserver.log &
    kubectl config set-cluster test --server https://127.0.0.1:6443 --certificate-authority tls.pem
    kubectl config set-credentials admin --client-certificate tls.pem --client-key tls.key
    kubectl config set-context test --cluster test --user admin
    kubectl config use-context test
    eventually kubectl get --raw /readyz
    # The journey starts the backup jobs itself, whatever the time of day is.
    kube-controller-manager --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false \
        --controllers '*,-cronjob-controller' &>controllers.log &
    report_pods_ready &>pods.log &
    kubectl version
}

# Enters a new restricted namespace, and a directory with the files that the reader has.
begin() {
    way=$1
    echo "== $way"
    kubectl create namespace "$way"
    kubectl label namespace "$way" pod-security.kubernetes.io/{enforce,warn}=restricted
    kubectl config set-context --current --namespace "$way"
    eventually kubectl get serviceaccount default
    mkdir "$work/$way"
    cd "$work/$way"
    cp "$root"/node/deploy/kubernetes/*.yaml .
    ln -s "$root/node" node
    cp ../tls.pem chat.example.org.pem
    cp ../tls.key chat.example.org.key
    block "# chat.yaml" >chat.yaml
}

set_nodes() {
    sed -i "s/replicas: .*/replicas: $1/" campanile.yaml
    sed -i -e "1a nodes: $1" -e '/^nodes:/d' chat.yaml
}

install_and_maintain() {
    follow "cluster init"
    are "$(echo campanile-{1..3})" pods
    eventually has 1 '{.status.disruptionsAllowed}' poddisruptionbudget campanile
    follow "user add"

    sed -i 's|/campanile:.*|/campanile:next|' campanile.yaml chat.yaml
    follow "status --wait"
    eventually has "$(echo registry.example.org/campanile:next{,,})" '{.items[*].spec.containers[*].image}' pods

    follow_inline "kubectl delete pvc"
    # A pod without a machine does not hold its claim back.
    eventually are "$(echo data-campanile-{1,3})" pvc
    follow "node remove 2"
    eventually are "$(echo data-campanile-{1..3})" pvc

    set_nodes 5
    follow "uses 2"
    are "$(echo campanile-{1..5})" pods
    follow "node remove 5"
    set_nodes 3
    follow "delete pvc"
    eventually are "$(echo campanile-{1..3})" pods
    follow "kubectl cp"
}

start_backup_jobs() {
    local name names
    eval "$(sed -n 's/^#   //p' backup.yaml)"
    for name in campanile-backup campanile-backup-drill; do
        kubectl create job $name --from cronjob/$name
        eventually has 1 '{.status.active}' job $name
    done
    # Kubernetes admits a pod whose secrets and claims are missing.
    names=$(kubectl get pods -o json | jq -r '.items[].spec.volumes[] |
        (.secret | values | select(.optional | not) | "secret/\(.secretName)"), (.persistentVolumeClaim | values | "pvc/\(.claimName)")')
    sort -u <<<"$names" | while read -r name; do kubectl get "$name" -o name; done
}

only_data_is_left() {
    eventually are "" pods,statefulsets,services,cronjobs,networkpolicies,poddisruptionbudgets
    are "$(echo campanile-backups data-campanile-{1..3})" pvc
    has "" '{.items[*].metadata.deletionTimestamp}' pvc
    are "$(echo campanile-{backup-key,tls,unlock})" secrets
}

way=none
start_control_plane

begin manifests
install_and_maintain
kubectl apply -f backup.yaml
start_backup_jobs
follow_inline "kubectl delete -f campanile.yaml"
follow_inline "kubectl delete cronjob"
only_data_is_left

begin helm
helm lint --strict node/deploy/helm
install_and_maintain
echo 'backup: { enabled: true }' >>chat.yaml
follow_inline "helm upgrade"
start_backup_jobs
follow_inline "helm uninstall"
only_data_is_left
# A new installation takes over the volumes that stayed.
follow_inline "helm upgrade"
kubectl rollout status statefulset/campanile

begin values
cat >chat.yaml <<'END'
url: wss://talk.example.org
nodes: 1
storage: 1Ti
storageClass: fast
cpu: 2
memory: 8Gi
rates: { loginsPerAddress: 0, requestsPerUser: 200 }
settings: { CAMPANILE_LOG__LEVEL: debug, CAMPANILE_CLIENT__MAX_CONNECTIONS: 2000000 }
backup: { enabled: true, schedule: "*/30 * * * *", drill: "@daily", keep: 3, storage: 2Ti, storageClass: far }
serviceAnnotations: { balancer: internal }
nodeSelector: { pool: chat }
tolerations: [{ key: chat, operator: Exists }]
END
follow_inline "helm upgrade"
eventually are campanile-1 pods
has "2 8Gi" '{.spec.containers[0].resources.requests.cpu} {.spec.containers[0].resources.limits.memory}' pod campanile-1
has "chat chat" '{.spec.nodeSelector.pool} {.spec.tolerations[0].key}' pod campanile-1
has "far fast 2Ti 1Ti" '{..storageClassName} {..requests.storage}' pvc
has internal '{.metadata.annotations.balancer}' service campanile
has "*/30 * * * * @daily" '{..schedule}' cronjobs
# The backup has to run on the machine of campanile-1.
has "--keep=3 chat" '{..args[-1]} {..tolerations[0].key}' cronjob campanile-backup
for setting in CLIENT__URL=wss://talk.example.org RATES__LOGINS_PER_IP=0 RATES__REQUESTS_PER_USER=200 \
    LOG__LEVEL=debug CLIENT__MAX_CONNECTIONS=2000000; do
    has "${setting#*=}" "{.spec.containers[0].env[?(@.name=='CAMPANILE_${setting%=*}')].value}" pod campanile-1
done
refused "updates to statefulset spec" helm upgrade campanile node/deploy/helm -f chat.yaml --set storage=2Ti

begin broken
sed 's/minReadySeconds/minReadySecond/' campanile.yaml >broken.yaml
refused 'unknown field "spec.minReadySecond"' kubectl apply -f broken.yaml
sed 's/allowPrivilegeEscalation: false/allowPrivilegeEscalation: true/' campanile.yaml >broken.yaml
refused 'would violate PodSecurity "restricted' kubectl apply -f broken.yaml
# That was only a warning: the StatefulSet exists, and its controller is refused.
controller_is_refused() { kubectl get events --field-selector reason=FailedCreate | grep 'violates PodSecurity'; }
eventually controller_is_refused
are "" pods
echo "Kubernetes accepts the manifests and the chart."
