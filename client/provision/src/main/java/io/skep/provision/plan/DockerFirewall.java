package io.skep.provision.plan;

import io.skep.common.json.JsonView;
import java.util.Optional;
import java.util.regex.Pattern;

/** Finds the firewall settings with which Docker 29 refuses swarm mode. */
final class DockerFirewall {
    private static final Pattern NFTABLES = Pattern.compile("--firewall-backend[=\\s\"']+nftables");
    private static final Pattern TOLERATED = Pattern.compile("--iptables=false|swarm-nftables(?!=false)");
    private static final String PROBLEM = "Docker cannot join a swarm with its nftables backend; ";

    private DockerFirewall() {}

    static Optional<String> conflictWithSwarm(DaemonSettings settings, String command) {
        JsonView file = new JsonView(settings.values());
        if (Boolean.FALSE.equals(settings.values().get("iptables"))
                || file.flag("features", "swarm-nftables")
                || TOLERATED.matcher(command).find()) {
            return Optional.empty();
        }
        if (NFTABLES.matcher(command).find()) {
            return Optional.of(PROBLEM + "remove --firewall-backend from the flags of docker.service, and restart it");
        }
        return file.text("firewall-backend").equals("nftables")
                ? Optional.of(PROBLEM + "set \"firewall-backend: iptables\" in the host's daemon settings")
                : Optional.empty();
    }
}
