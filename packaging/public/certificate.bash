# SPDX-License-Identifier: Apache-2.0
# certificate.bash - gets and renews the certificate for the site's name and the host's

# For a certificate of 90 days or more. Those for a shorter one are in proportion.
RENEWAL_DAYS=30 FAILURE_DAYS=14 RETRY_DAYS=1

# Scales a number of days to the lifetime of the certificate on the standard input.
certificate_margin_s() { # DAYS
    local dates begins ends hours
    dates=$(openssl x509 -noout -startdate -enddate 2>/dev/null | cut -d = -f 2 | date -f - +%s)
    { read -r begins && read -r ends; } <<<"$dates" || return
    hours=$(((ends - begins + 3599) / 3600))
    echo $(($1 * (hours < 90 * 24 ? hours : 90 * 24) * 3600 / 90))
}

certificate_format_margin() { # SECONDS
    if (($1 >= 2 * 86400)); then
        echo "$((($1 + 86399) / 86400)) days"
    else
        echo "$((($1 + 3599) / 3600)) h"
    fi
}

base64url() { basenc --base64url -w 0 | tr -d =; }

# Registrations and certificates belong to one authority and one account.
acme_folder() { echo "$STATE/acme-$(cat - "$STATE/account.key" <<<"$acme" | md5sum | head -c 8)"; }

# See RFC 7638.
acme_thumbprint() {
    local modulus
    modulus=$(openssl rsa -in "$STATE/account.key" -noout -modulus | cut -d = -f 2 |
        basenc -d --base16 | base64url) || return
    printf '{"e":"AQAB","kty":"RSA","n":"%s"}' "$modulus" | openssl dgst -sha256 -binary | base64url
}

# This command has its own lock. That of dehydrated would outlast a power cut.
acme_run() {
    timeout --foreground 300 dehydrated --config "$CONFIG/dehydrated.conf" --no-lock \
        --accept-terms --privkey "$(acme_folder)/account.key" "$@"
}

# Lets `up` succeed without the authority while the certificate is good.
certificate_is_current() { # FILE
    local each margin
    [[ -e $1 ]] && margin=$(certificate_margin_s "$RENEWAL_DAYS" <"$1") || return
    openssl x509 -in "$1" -noout -checkend "$margin" >/dev/null || return
    for each in "$name" "$host"; do
        [[ $(openssl x509 -in "$1" -noout -checkhost "$each") == *'does match'* ]] || return
    done
}

# Registering again is harmless, and repairs an interrupted registration.
certificate_request() { # FOLDER
    local names=$name
    [[ $host == "$name" ]] || names+=" $host"
    mkdir -p "$1" && rm -f "$1"/account.key* && cp "$STATE/account.key" "$1" &&
        file_generate "$CONFIG/dehydrated.conf" root dehydrated.conf &&
        acme_run --register && acme_run --cron --alias site --domain "$names"
}

# The timer soon repeats a failed check, but authorities allow only a few failures in an hour.
# Let's Encrypt also pauses a name after 1,152 consecutive failures, and forgives only one a day.
# A short certificate is requested more often until it expires, since a day is much of its life.
certificate_must_wait() { # LOG FIRST_FAILURE CERTIFICATE
    local minutes=55 pause_s=86400
    if [[ $(find "$2" -mmin +1440 2>/dev/null) ]]; then
        ! openssl x509 -in "$3" -noout -checkend 0 >/dev/null 2>&1 ||
            pause_s=$(certificate_margin_s "$RETRY_DAYS" <"$3")
        minutes=$((pause_s > 3600 ? pause_s / 60 - 5 : 55))
    fi
    [[ ${TRIGGER_UNIT-} == aurora-public.timer && $(find "$1" -mmin -$minutes 2>/dev/null) ]]
}

certificate_renew() {
    local folder cause log=$STATE/acme.log first_failure=$STATE/acme.failing
    folder=$(acme_folder)
    if certificate_is_current "$folder/certs/site/cert.pem" ||
        certificate_must_wait "$log" "$first_failure" "$folder/certs/site/cert.pem"; then
        :
    elif certificate_request "$folder" >"$log" 2>&1; then
        rm -f "$first_failure"
    else
        [[ -e $first_failure ]] || : >"$first_failure"
        cause=$(grep -m 1 '"detail"' "$log" || grep -m 1 ERROR "$log" || tail -n 1 "$log")
        warn "no certificate from $acme: ${cause#*\"detail\"??}"
        warn "this host must reach that URL, every A and AAAA record of $name must lead to the" \
            "site, and TCP port 80 must be open to the internet. Correct that, and try again;" \
            "details are in $log"
        return 3
    fi
    [[ -e $folder/certs/site/fullchain.pem ]] || return 3
    file_write "$STATE/site.pem" aurora-edge "$(cat "$folder"/certs/site/{fullchain,privkey}.pem)"
}
