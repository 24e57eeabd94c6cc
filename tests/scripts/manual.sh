#!/usr/bin/env bash
# A reader follows the manual with one node. tests/tests/outside/services/reader.rs starts this in an empty directory, with these variables:
#
#   PROGRAM    the program under test
#   BLOCKS     a directory with the blocks to run, as PAGE/NUMBER.sh. Each is deleted once it has run
#   PORT       a base port for `cluster init`
#   WHOLE      1 for the whole story, 0 for its first part: the pages that most readers need
#   RECEIVER   the loopback port of an HTTP server that stands for the reader's backend
#
# Everything between the pages is what a reader would have already: files, users, an incident.
set -eE -o pipefail
trap 'echo "failed in ${block:-the story}: $BASH_COMMAND" >&2; tail -n 5 node.log >&2' ERR
trap 'stop; fail_on_panic' EXIT

export HOME=$PWD no_proxy='*'
unset CAMPANILE_CONFIG HTTPS_PROXY https_proxy XDG_DATA_HOME
client=127.0.0.1:$((PORT + 11))
node=
# What the manual's examples stand for here. Every address that is called is on this machine.
examples=(
    -e "s|127.0.0.1:7411|$client|g" -e "s|127.0.0.1:7413|127.0.0.1:$((PORT + 13))|g"
    -e "s|https://shop.example.org|http://127.0.0.1:$RECEIVER|g"
    -e "s|^curl \('\?\)https://chat.example.org|curl --cacert chat/ca.pem \1https://$client|"
    -e 's|/mnt/disk/backups|backups|g' -e "s|--since 2026-12-24|--since $(date -u -d yesterday +%F)|"
)

# stands EXAMPLE VALUE
stands() { examples+=(-e "s|$1|$2|g"); }

# follow PAGE [COUNT]: runs the page's next blocks, or all that are left.
follow() {
    local blocks=("$BLOCKS/$1"/*.sh) block
    for block in "${blocks[@]:0:${2:-99}}"; do
        echo "== $block"
        sed "${examples[@]}" "$block" >block.sh
        # shellcheck disable=SC1091
        . ./block.sh
        rm "$block"
    done
}

# The program, and the reader's answers to its questions.
campanile() {
    case "$1 ${2:-}" in
        "cluster init") "$PROGRAM" "$@" --port "$PORT" --shards 1 ;;
        "node start") start "$@" ;;
        "user add") echo a long password | "$PROGRAM" "$@" ;;
        "retention set" | "node confirm-time" | "keys destroy" | "user erase" | "support bundle") "$PROGRAM" "$@" --yes ;;
        # 1 means that it has found a problem, such as a slow disk or a clock without NTP.
        "doctor ") "$PROGRAM" "$@" || [ $? -eq 1 ] ;;
        *) "$PROGRAM" "$@" ;;
    esac
}

curl() { command curl --silent --show-error --fail-with-body "$@" && echo; }

start() {
    [ -p ready ] || mkfifo ready
    "$PROGRAM" "$@" >ready 2>>node.log &
    node=$!
    exec 9<ready
    read -r -t 120 -u 9
    [[ $REPLY == ready* ]]
}

stop() {
    [ -z "$node" ] || { kill "$node" && wait "$node"; } || true
    node=
}

# Every start of a node appends to its log.
fail_on_panic() {
    if grep -r --text --include=node.log -A 20 'panicked at' "$HOME" >&2; then exit 1; fi
}

# eventually COMMAND...: for what the node does in the background.
eventually() {
    local end=$((SECONDS + 60))
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $end ] || { "$@"; return; }
        sleep 0.3
    done
}

# Getting started
follow start 1
printf '\n[outbound]\nprivate = ["127.0.0.1/32"]\n' >>chat/node-1/campanile.toml
follow start
(mkdir machines && cd machines && follow operate/install)

# Apps, staff and users
follow operate/apps 1
stands 'limit shop ID' "limit shop $(campanile app api-key create shop --name old --scope messages:send --json | jq -r .id)"
follow operate/app-keys
follow operate/admins
follow operate/access
printf 'user,name\ncarol,Carol\ndesk,Help desk\neve,Eve\n' >staff.csv
follow operate/users 4
follow operate/apps
follow operate/scim
follow operate/directory
follow operate/identities
follow operate/deferred
# Before any push service is set up, which this would call.
follow operate/outbound

# A backend
follow build/backend-api 1
stands 'cak_…' "$(campanile app api-key create main --name all --all-scopes --json | jq -r .key)"
follow build/backend-api
for page in backend-users backend-contacts backend-bots find-people search webhooks; do follow build/$page; done
cursor=$(api "$API/events" | jq -r .cursor)
group=01936f3e-7c00-7000-8000-00000000000a
api "$API/groups" -d "{\"group\": \"$group\", \"name\": \"Team\", \"owner\": \"alice\"}"
stands CURSOR "$cursor"
stands g:UUID g:$group
follow build/receivers
follow operate/invitations
follow operate/incoming-webhooks 1
stands HOOK_URL "$(campanile hooks incoming add main Operations --name Builds --json | jq -r .url)"
follow operate/incoming-webhooks

# Support
token=$(printf '{"sub":"alice"}' | base64)
echo "e30.${token%%=*}.c2ln" >token.txt
(umask 077 && echo a wrong password >password)
campanile send --url "wss://$client" --ca chat/ca.pem --user alice --password-file password --to bob hello || true
reasons() { campanile audit search --event authn_login_fail --user alice | grep status_detail; }
eventually reasons
follow operate/login

# Every day
mkdir -m 700 backups
follow operate/monitor 4
follow operate/disk 1
follow operate/backup
follow operate/backup-damage
follow operate/restore 1
[ "$WHOLE" = 1 ] || exit 0

# More for apps
echo darn >swearing.txt
for page in develop bots filters push-backend push read-receipts my-data kit; do follow build/$page; done

# Users' accounts and data
campanile staff add ben --role security --role privacy --to ben.token
(umask 077 && echo a long password >password)
campanile send --url "wss://$client" --ca chat/ca.pem --user dora --password-file password --to bob hello
stands phone-1 "$(campanile user devices dora --json | jq -r '.. | .id? // empty')"
follow operate/users
request=0193a1b2-7c00-7000-8000-00000000000
api "$API/users/alice/requests" -d "{\"request\": \"${request}a\", \"right\": {\"review\": \"locked on Monday\"}}"
api "$API/users/alice/requests" -d "{\"request\": \"${request}b\", \"right\": {\"correction\": \"my name\"}}"
for end in a b; do campanile privacy answer alice $request$end verified; done
echo '<p>Our policy</p>' >privacy.html
for page in privacy-requests consent data-map promises disclosure block; do follow operate/$page; done

# Incidents. The second block of this page makes incident 1, which stands for the 12 of the others.
stands '\(campanile incident [a-z]*\) 12' '\1 1'
stands incident-12 incident-1
mv "$BLOCKS/operate/notices/"{01,03}.sh
follow operate/notices
age-keygen -o KEY
stands 'age1[0-9a-z]*' "$(age-keygen -y KEY)"
stands '\(campanile export .*token\) 3' "\\1 $(campanile disclosure list --json | jq '.[0].number + 1')"
# An earlier page has paused the copies of her data.
campanile security unblock --user alice --how no-copies
follow operate/export
rm -r export
campanile security mute accounts --value 198.51.100.7 --for 1d --reason 'a false alarm'
echo '[playbook]' >ours.toml
for page in incidents playbooks detection evidence audit-logs verify-audit-logs; do follow operate/$page; done

# Maintenance
for page in proxy rate-limits files retention upgrade clocks verify-data restore keys alerts monitor certificates nodes; do
    follow operate/$page
done

# What cannot be undone
campanile app set main --cooling-off 0
follow operate/legal-hold
follow operate/erasure 3
eventually campanile user erased carol --certificate early.jwt
follow operate/erasure
stop
follow operate/disk
follow operate/rescue
# A running node takes new certificates within 5 seconds, and a new start at once.
start node start
follow operate/authority 4
stop
start node start
follow operate/authority
