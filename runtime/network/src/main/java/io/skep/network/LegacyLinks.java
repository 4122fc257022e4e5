package io.skep.network;

import io.skep.common.EngineException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Resolves the legacy links ({@code --link}) between running containers on the default bridge. */
final class LegacyLinks {
    private final SandboxStore sandboxes;
    private final NetworkFiles files;

    LegacyLinks(SandboxStore sandboxes, NetworkFiles files) {
        this.sandboxes = sandboxes;
        this.files = files;
    }

    /** Returns all links of a container; fails if a linked container is not running. */
    List<LegacyLink> requireAll(LiveSandbox live) throws IOException {
        List<LegacyLink> links = new ArrayList<>();
        for (String link : live.sandbox().getLinksList()) {
            links.add(resolve(link)
                    .orElseThrow(() -> EngineException.conflict("Cannot link to a non running container: /"
                            + LegacyLink.target(link) + " AS " + name(link))));
        }
        return links;
    }

    /** Returns a container's links to running containers. */
    List<LegacyLink> active(LiveSandbox live) throws IOException {
        List<LegacyLink> links = new ArrayList<>();
        for (String link : live.sandbox().getLinksList()) {
            resolve(link).ifPresent(links::add);
        }
        return links;
    }

    /** Returns the running containers that link to the one with this name. */
    List<LiveSandbox> linkingTo(String containerName) {
        return sandboxes.all().stream()
                .filter(each -> each.sandbox().getLinksList().stream()
                        .anyMatch(link -> LegacyLink.target(link).equals(containerName)))
                .toList();
    }

    private Optional<LegacyLink> resolve(String link) throws IOException {
        Optional<LiveSandbox> target = sandboxes.all().stream()
                .filter(each -> each.containerName().equals(LegacyLink.target(link)))
                .findFirst();
        Optional<String> address = target.stream()
                .flatMap(each -> each.endpoints().stream())
                .filter(each -> each.getNetworkName().equals(LocalNetwork.BRIDGE))
                .map(each -> each.getSettings().getIpAddress())
                .findFirst();
        if (address.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(
                new LegacyLink(name(link), files.record(target.orElseThrow().containerId()), address.get()));
    }

    private static String name(String link) {
        return link.substring(link.indexOf(':') + 1);
    }
}
