package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.common.network.Subnet;
import io.skep.http.BridgeNetworks;
import io.skep.http.DockerSnapshot;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds what a Compose host filters under Docker, and would not filter in the same way after its adoption. */
final class FirewallReview {
    /** Prints the four sections of the constructor's argument. A host may lack any of these programs. */
    static final String SCRIPT = """
            PATH=$PATH:/usr/sbin:/sbin
            iptables-save 2>/dev/null || true
            echo '=== ip6tables'
            ip6tables-save 2>/dev/null || true
            echo '=== nftables'
            { nft list chains inet; nft list chains ip6; } 2>/dev/null || true
            echo '=== addresses'
            ip -6 -o address show scope global 2>/dev/null | grep -Ev '^[0-9]+: (docker|br-)' || true
            """;

    private static final int RULES_SHOWN_MAX = 5;
    private static final Pattern IPTABLES_INPUT = Pattern.compile("(?m)^(:INPUT DROP|-A INPUT) ");
    private static final Pattern NFTABLES_INPUT = Pattern.compile("chain (?!INPUT )\\S+ \\{\\s+type filter hook input");

    private final String iptables;
    private final String ip6tables;
    private final boolean filtersIpv6Input;
    private final boolean hasIpv6;

    /** @param output that of {@link #SCRIPT} */
    FirewallReview(String output) {
        String[] sections = output.split("(?m)^=== \\w+$", -1);
        iptables = sections[0];
        ip6tables = sections[1];
        filtersIpv6Input = IPTABLES_INPUT.matcher(ip6tables).find()
                || NFTABLES_INPUT.matcher(sections[2]).find();
        hasIpv6 = !sections[3].isBlank();
    }

    /**
     * Whether IPv6 clients may be forwarded to containers. A Docker without ip6tables proxies them instead, so the
     * host's input rules apply to them, and forwarding would bypass those.
     */
    private boolean allowsIpv6Nat() {
        return ip6tables.contains("\n:DOCKER ") || !filtersIpv6Input;
    }

    /**
     * Checks a project that becomes a stack. Its IPv6 bridges go on forwarding IPv6 clients, as this engine does now.
     */
    List<Finding> findings(DockerSnapshot docker, List<NetworkMapping.Step> steps) {
        List<Finding> findings = new ArrayList<>();
        List<String> outdated = Stream.of(iptables, ip6tables)
                .flatMap(saved -> userRules(saved).stream())
                .filter(rule -> namesChangingNetwork(rule, docker))
                .toList();
        if (!outdated.isEmpty()) {
            findings.add(warning("DOCKER-USER still applies, but a rule that names a bridge or a container's address"
                    + " may then neither block nor allow; match the client's address and the published port"
                    + " (-m conntrack --ctorigdstport) instead. Affected rules (" + outdated.size() + "): "
                    + String.join("; ", outdated.subList(0, Math.min(outdated.size(), RULES_SHOWN_MAX)))));
        }
        List<String> relayed = new ArrayList<>();
        for (JsonView container : docker.containers()) {
            String name = DockerSnapshot.name(container);
            List<NetworkMapping.Step> networks = steps.stream()
                    .filter(step -> step.network().endpoint(container).has())
                    .toList();
            if ((hasIpv6 || hasIpv6Address(container)) && bindsIpv6(container) && !routesIpv6(networks)) {
                relayed.add(name);
            }
        }
        if (!relayed.isEmpty()) {
            findings.add(warning("Skep relays the IPv6 clients of " + String.join(", ", relayed)
                    + ", so the app sees those of the LAN with an address of the network "
                    + BridgeNetworks.GATEWAY_BRIDGE
                    + ", and all others as 240.0.0.6; check its allow lists"));
        }
        return findings;
    }

    /** Checks containers that do not become tasks. */
    List<Finding> ofContainers(List<JsonView> containers) {
        return containers.stream()
                .filter(container -> hasIpv6Address(container) && !allowsIpv6Nat() && bindsIpv6(container))
                .map(container -> warning("the host's input rules no longer apply to the IPv6 clients of "
                        + DockerSnapshot.name(container)
                        + ", which Docker has proxied; filter them in the ip6tables chain DOCKER-USER"))
                .toList();
    }

    private static boolean hasIpv6Address(JsonView container) {
        return container.members("NetworkSettings", "Networks").values().stream()
                .anyMatch(endpoint -> !endpoint.text("GlobalIPv6Address").isEmpty());
    }

    /** A task's default route leads through the first of its networks that is neither an overlay nor internal. */
    private static boolean routesIpv6(List<NetworkMapping.Step> networks) {
        return networks.stream()
                .filter(step -> !step.isOverlay() && !step.network().json().flag("Internal"))
                .limit(1)
                .anyMatch(step -> step.network().isIpv6Bridge());
    }

    private static boolean bindsIpv6(JsonView container) {
        return container.members("HostConfig", "PortBindings").values().stream()
                .flatMap(bindings -> bindings.list().stream())
                .map(binding -> binding.text("HostIp"))
                .anyMatch(address -> !address.equals("::1") && (address.isEmpty() || address.contains(":")));
    }

    /** Returns the rules of DOCKER-USER, and of the chains that it calls. */
    private static List<String> userRules(String saved) {
        List<String> rules = new ArrayList<>();
        Set<String> seen = new HashSet<>();
        Deque<String> chains = new ArrayDeque<>(List.of("DOCKER-USER"));
        while (!chains.isEmpty()) {
            String chain = chains.poll();
            if (seen.add(chain)) {
                saved.lines()
                        .filter(line -> line.startsWith("-A " + chain + " "))
                        .forEach(rule -> {
                            rules.add(rule);
                            chains.addAll(values(rule, "-j", "-g"));
                        });
            }
        }
        return rules;
    }

    private static List<String> values(String rule, String... options) {
        List<String> words = List.of(rule.replaceAll("\"[^\"]*\"", "").split(" ", -1));
        List<String> values = new ArrayList<>();
        for (int i = 0; i + 1 < words.size(); i++) {
            if (List.of(options).contains(words.get(i))) {
                values.add(words.get(i + 1));
            }
        }
        return values;
    }

    private static boolean namesChangingNetwork(String rule, DockerSnapshot docker) {
        return values(rule, "-i", "-o").stream().anyMatch(link -> link.matches("docker0|br-[\\da-f]{12}|br-?\\+"))
                || values(rule, "-s", "-d").stream()
                        .filter(address -> address.matches("[\\da-f.:]+/\\d+"))
                        .anyMatch(address -> changes(Subnet.parse(address), docker));
    }

    /** Tasks use the gateway bridge. */
    private static boolean changes(Subnet named, DockerSnapshot docker) {
        for (JsonView json : docker.networks()) {
            DockerNetwork network = new DockerNetwork(docker, json);
            for (Subnet subnet : BridgeNetworks.subnets(json)) {
                if (json.text("Driver").equals("bridge") && subnet.contains(named)) {
                    return network.hasServices()
                            || !(named.contains(subnet)
                                    || network.fixedAddresses().contains(Subnet.text(named.address())));
                }
            }
        }
        return false;
    }

    private static Finding warning(String text) {
        return AdoptionFindings.warning(FindingCode.ADOPTION_NETWORK_DIFFERS, text);
    }
}
