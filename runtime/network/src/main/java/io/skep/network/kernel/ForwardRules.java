package io.skep.network.kernel;

import java.util.ArrayList;
import java.util.List;

/**
 * Plans the start of the iptables chain FORWARD. As under Docker, the administrator's chain DOCKER-USER comes first,
 * and then the chain that accepts container traffic.
 *
 * <p>DOCKER-USER is never flushed or deleted, so its rules outlive the engine, and tools can add to it at any time.
 */
final class ForwardRules {
    static final String USER_CHAIN = "DOCKER-USER";

    private static final String FORWARD = "FORWARD";
    private static final String USER_JUMP = "-j " + USER_CHAIN;

    private ForwardRules() {}

    /** Returns the commands for {@code iptables-restore --noflush} after which {@code chain} accepts these links. */
    static List<String> changes(IptablesTable filter, String chain, List<String> links) {
        List<String> commands = new ArrayList<>();
        if (!filter.chains().contains(USER_CHAIN)) {
            // A declaration would flush the rules that another program has added since the listing.
            commands.add("-N " + USER_CHAIN);
        }
        String jump = "-j " + chain;
        int user = filter.rules(FORWARD).indexOf(USER_JUMP);
        // Rules that others have inserted above the two jumps stay there.
        boolean ordered = user >= 0 && (links.isEmpty() || filter.rules(FORWARD).indexOf(jump) > user);
        if (links.isEmpty() || !ordered) {
            commands.addAll(filter.deletions(FORWARD, jump));
        }
        if (!links.isEmpty()) {
            List<String> accepts = new ArrayList<>();
            for (String link : links) {
                accepts.add("-i " + link + " -j ACCEPT");
                accepts.add("-o " + link + " -j ACCEPT");
            }
            commands.addAll(filter.replacement(chain, accepts));
        } else if (filter.chains().contains(chain)) {
            commands.addAll(List.of("-F " + chain, "-X " + chain));
        }
        if (!ordered) {
            commands.addAll(filter.deletions(FORWARD, USER_JUMP));
            if (!links.isEmpty()) {
                commands.add("-I " + FORWARD + " " + jump);
            }
            commands.add("-I " + FORWARD + " " + USER_JUMP);
        }
        return commands;
    }
}
