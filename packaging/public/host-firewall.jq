# SPDX-License-Identifier: Apache-2.0
# host-firewall.jq - predicts whether the host's own firewall drops the first packet of a visitor
#
# Arguments: $nft (`nft -j list ruleset`), $iptables (the table `filter` of `iptables-save`), the
# host's $interface and $address, and $ports, such as "tcp/80 udp/49152-65535". Prints a line for
# each input chain that drops some: "nft FAMILY TABLE CHAIN" or "iptables", a tab, and those ports.
#
# Both formats become chains of rules, each {matches, verdict, target}, for one packet. A condition
# that this program does not know, such as a source address, counts as not matching.

def number: tonumber? // null;
def in_range($low; $high): $low != null and $low <= . and . <= $high;
def names_interface($pattern; $wildcard):
    if $pattern | endswith($wildcard) then $interface | startswith($pattern[:-1])
    else $pattern == $interface end;

# --- nftables ---

def nft_value($packet):
    if .payload.field == "dport" then
        if .payload.protocol | IN($packet.protocol, "th") then $packet.port else null end
    elif .payload == {protocol: "ip", field: "protocol"} or .meta.key == "l4proto" then
        $packet.protocol
    elif .payload == {protocol: "ip", field: "daddr"} then $address
    elif .meta.key == "nfproto" then "ipv4"
    elif .meta.key | IN("iif", "iifname") then $interface
    elif .ct.key == "state" then "new"
    elif .fib == {result: "type", flags: ["daddr"]} then "local"
    elif .concat then [.concat[] | nft_value($packet)] | if all then . else null end
    else null end;

def nft_contains($value; $sets):
    if type == "array" then any(nft_contains($value; $sets))
    elif type == "string" and startswith("@") then $sets[.[1:]] | nft_contains($value; $sets)
    elif type == "string" and $value == $interface then names_interface(.; "*")
    elif type != "object" then . == $value
    elif .range then .range as [$low, $high] | $value | in_range($low; $high)
    elif .concat then
        [.concat, $value] | transpose | all(.[1] as $one | .[0] | nft_contains($one; $sets))
    else .set // .elem.val | nft_contains($value; $sets) end;

def nft_matches($packet; $sets):
    (.left | nft_value($packet)) as $value
    | if $value == null then false
      elif .op | IN("==", "in") then .right | nft_contains($value; $sets)
      elif .op == "!=" then .right | nft_contains($value; $sets) | not
      elif .op == ">=" then $value >= .right
      elif .op == ">" then $value > .right
      elif .op == "<=" then $value <= .right
      else .op == "<" and $value < .right end;

def nft_rule($packet; $sets):
    map(if .vmap then
            (.vmap.key | nft_value($packet)) as $value
            | .vmap.data | (if type == "string" then $sets[.[1:]] else .set end) // []
            | .[] | select($value != null and (.[0] | nft_contains($value; $sets))) | .[1]
        else . end)
    | {matches: all(if .match then .match | nft_matches($packet; $sets) else .limit.inv | not end)}
      + (first(.[] | to_entries[]
               | select(.key | IN("accept", "drop", "reject", "return", "jump", "goto"))
               | {verdict: .key, target: (.value.target? // null)}) // {});

# iptables keeps its own rules in the table `ip filter`, where nft cannot decode all of them.
def nft_firewalls($packet):
    [$nft[0].nftables[]?] as $all
    | $all[].chain | select(.hook == "input" and .type == "filter" and (.family | IN("ip", "inet")))
    | select($iptables == "" or [.family, .table, .name] != ["ip", "filter", "INPUT"])
    | . as $base | def own: select(.family == $base.family and .table == $base.table);
    ([$all[] | .set, .map | own | {(.name): .elem}] | add) as $sets
    | {title: "nft \(.family) \(.table) \(.name)", start: .name, policy,
       chains: (reduce ($all[].rule | own) as $rule
                ({}; .[$rule.chain] += [$rule.expr | nft_rule($packet; $sets)]))};

# --- iptables ---

# Returns null for an option that is not known.
def iptables_matches($packet):
    .value as $value | ($value | split(",")) as $list
    | if .option | IN("-m", "-j", "-g", "--comment", "--limit", "--limit-burst", "--reject-with")
      then true
      elif .option == "-p" then $value == $packet.protocol
      elif .option == "-i" then names_interface($value; "+")
      elif .option == "-d" and ($value | endswith("/32")) then $value == "\($address)/32"
      elif .option | IN("--dport", "--dports") then
          $list | any(split(":") | map(number) as $ends
                      | $packet.port | in_range($ends[0]; $ends[-1]))
      elif .option | IN("--state", "--ctstate") then $list | any(. == "NEW")
      elif .option == "--dst-type" then $list | any(. == "LOCAL")
      else null end;

def iptables_rule($packet):
    [gsub("\"(\\\\.|[^\"])*\""; "text") | scan("(! )?(--?[a-z][a-z0-9-]*)(?: ([^-! ]\\S*))?")
     | {is_negated: (.[0] != null), option: .[1], value: (.[2] // "")}]
    | {matches: all(iptables_matches($packet) as $result
                    | $result != null and $result != .is_negated)}
      + (first(.[] | select(.option | IN("-j", "-g"))
               | if .value | IN("ACCEPT", "DROP", "REJECT", "RETURN") then
                     {verdict: (.value | ascii_downcase)}
                 else {verdict: {"-j": "jump", "-g": "goto"}[.option], target: .value} end) // {});

def iptables_firewalls($packet):
    $iptables | split("\n") as $lines
    | $lines[] | capture("^:INPUT (?<policy>\\w+)")
    | {title: "iptables", start: "INPUT", policy: (.policy | ascii_downcase), lines: $lines}
    | .chains = reduce ($lines[] | select(contains(" -s ") | not)
                        | capture("^-A (?<chain>\\S+) (?<text>.*)")) as $rule
                ({}; .[$rule.chain] += [$rule.text | iptables_rule($packet)]);

# --- Both ---

# Returns the final verdict, or "return". The kernel refuses rules that form a loop.
def verdict($chains):
    first($chains[.][]? | select(.matches and .verdict)
          | if .verdict == "jump" then .target | verdict($chains) | select(. != "return")
            elif .verdict == "goto" then .target | verdict($chains)
            else .verdict end) // "return";

def drops:
    . as $firewall | .start | verdict($firewall.chains)
    | if . == "return" then $firewall.policy else . end | IN("drop", "reject");

# Of a range, tries both ends and the middle.
[$ports | splits(" ") | . as $text | split("/") as [$protocol, $range]
 | $range | split("-") | map(tonumber) | [.[0], (add / length | floor), .[-1]] | unique[]
 | {protocol: $protocol, port: .} as $packet
 | nft_firewalls($packet), iptables_firewalls($packet) | select(drops) | {title, $text}]
| group_by(.title)[] | "\(.[0].title)\t\(map(.text) | unique | join(" "))"
