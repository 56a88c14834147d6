# SPDX-License-Identifier: Apache-2.0
# token.bash - maintains the public token that HAProxy adds to visitors' requests
#
# With --require-token, only the check uses it. It is never an argument, which `ps` would show.

token_header() { echo "X-Api-Key: $(<"$STATE/token")"; }

# What token.for records about the token.
token_purpose() { echo "$can${require_token:+ (check only)}"; }

token_claim() { # NAME
    jq -Rer --arg name "$1" 'split(".")[1] | gsub("-"; "+") | gsub("_"; "/") | @base64d
        | fromjson[$name]' "$STATE/token" 2>/dev/null
}

token_is_good() {
    local end
    end=$(token_claim exp) && ((end > EPOCHSECONDS + 60 * 86400)) &&
        [[ $(token_header | request -H @- -H "X-Forwarded-For: $public_ip" -o /dev/null \
            -w '%{http_code}' http://127.0.0.1:4780/v1/ice) != 401 ]]
}

token_has_expired() {
    local end
    end=$(token_claim exp) && ((end <= EPOCHSECONDS))
}

token_revoke() {
    local id
    id=$(token_claim jti) || return 0
    aurora token revoke "$id" >/dev/null 2>&1 || true # it may have expired long ago
}

# Open WebSockets keep their token's permissions. So the old token is revoked if those change, but
# otherwise stays valid, and pages stay connected. An expired one has no pages, and is revoked to
# end the warning about it.
token_renew() {
    local permissions token wanted present
    wanted=$(token_purpose)
    present=$(cat "$STATE/token.for" 2>/dev/null) || true
    if [[ $present != "$wanted" ]] || ! token_is_good; then
        read -ra permissions <<<"public $can"
        token=$(aurora token new "${permissions[@]/#/--can=}" --for 365d \
            --name "visitors of ${host:0:40}") || return
        [[ $require_token ]] || edge_set token "$token"
        if [[ $present != "$wanted" ]] || token_has_expired; then token_revoke; fi
        file_write "$STATE/token" root "$token"
        file_write "$STATE/token.for" root "$wanted"
    fi
    if [[ $require_token ]]; then edge_set token none; else edge_set token "$(<"$STATE/token")"; fi
}
