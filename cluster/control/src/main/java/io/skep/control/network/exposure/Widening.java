package io.skep.control.network.exposure;

import io.skep.control.network.exposure.Entrance.Owner;
import io.skep.control.network.exposure.Entrance.Target;
import io.skep.control.network.proxy.PassedIdentity;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * An entrance that admits clients to something that was closed to them.
 *
 * @param former a restricted entrance from before the change
 * @param allowed everyone who got there before
 */
record Widening(Entrance entrance, Entrance former, Audience allowed) {
    /** Returns the widenings, one for each address. */
    static List<Widening> between(Exposure before, Exposure after) {
        List<Widening> candidates = ofUrls(before, after);
        after.entrances().stream()
                .map(Entrance::owner)
                .distinct()
                .filter(owner -> !before.entrancesOf(owner).equals(after.entrancesOf(owner)))
                .forEach(owner -> candidates.addAll(ofOwner(before, after, owner)));
        return distinct(candidates);
    }

    /** Returns the first one of each address that admits more. */
    static List<Widening> distinct(List<Widening> candidates) {
        Map<List<Object>, Widening> found = new LinkedHashMap<>();
        for (Widening each : candidates) {
            if (each.admitsMore() || each.passesIdentity()) {
                found.putIfAbsent(List.of(each.entrance.owner(), each.entrance.address()), each);
            }
        }
        return List.copyOf(found.values());
    }

    /** Compares each URL, whoever serves it: the requests of a removed route go to a shorter path or a wildcard. */
    private static List<Widening> ofUrls(Exposure before, Exposure after) {
        List<Widening> candidates = new ArrayList<>();
        Set<String> hosts = new TreeSet<>(before.hosts());
        hosts.addAll(after.hosts());
        for (String host : hosts) {
            Set<String> paths = new TreeSet<>();
            Stream.of(before, after)
                    .flatMap(exposure -> exposure.routesFor(host).stream())
                    .forEach(route -> paths.add(route.getPath()));
            for (String path : paths) {
                Entrance was = before.at(host, path);
                Entrance now = after.at(host, path);
                if (was != null && now != null) {
                    candidates.add(
                            new Widening(now.narrowedTo(host, path), was.narrowedTo(host, path), was.audience()));
                }
            }
        }
        return candidates;
    }

    /** Compares the ways to each part of one app, whatever their addresses. */
    private static List<Widening> ofOwner(Exposure before, Exposure after, Owner owner) {
        List<Entrance> earlier = before.entrancesOf(owner);
        if (earlier.stream().noneMatch(Widening::isRestricted)) {
            return List.of();
        }
        List<Widening> candidates = new ArrayList<>();
        for (Target target : Stream.concat(earlier.stream(), after.entrancesOf(owner).stream())
                .map(Entrance::target)
                .distinct()
                .toList()) {
            List<Entrance> ways = before.reaching(owner, target);
            for (Entrance now : after.reaching(owner, target)) {
                (ways.isEmpty() ? ofNewTarget(before, now) : compared(now, ways)).forEach(candidates::add);
            }
        }
        return candidates;
    }

    /** A port or path that nothing led to may serve the same pages as the restricted ones. */
    private static Stream<Widening> ofNewTarget(Exposure before, Entrance now) {
        List<Entrance> earlier = before.entrancesOf(now.owner());
        List<Entrance> routes = earlier.stream().filter(Entrance::isRoute).toList();
        if (now.target().udp() || earlier.stream().anyMatch(was -> was.address().equals(now.address()))) {
            return Stream.empty();
        } else if (now.isRoute() || routes.isEmpty()) {
            return compared(now, routes.isEmpty() ? earlier : routes);
        }
        return routes.stream()
                .map(Entrance::target)
                .distinct()
                .flatMap(target -> compared(now, before.reaching(now.owner(), target)));
    }

    private static Stream<Widening> compared(Entrance now, List<Entrance> ways) {
        Audience allowed = ways.stream().map(Entrance::audience).reduce(Audience.NOBODY, Audience::union);
        return ways.stream().filter(Widening::isRestricted).limit(1).map(former -> new Widening(now, former, allowed));
    }

    private static boolean isRestricted(Entrance entrance) {
        return entrance.audience().isRestricted();
    }

    boolean admitsMore() {
        return !allowed.includes(entrance.audience());
    }

    /** Returns whether a URL's clients can now tell the app who they are. */
    boolean passesIdentity() {
        return entrance.address().equals(former.address())
                && entrance.route().getOptions().getPassIdentity()
                && !former.route().getOptions().getPassIdentity();
    }

    /** Names no owner of a route, which may be hidden from the caller. */
    String text() {
        String identity = "lets " + entrance.audience().text() + " set the header Remote-User";
        if (!admitsMore()) {
            return entrance.address() + " " + identity + ", because of the option " + PassedIdentity.OPTION;
        }
        return entrance.address()
                + (entrance.isRoute() ? "" : " of service " + entrance.owner().name())
                + " opens to " + entrance.audience().text() + "; "
                + (former.address().equals(entrance.address()) ? "it" : former.address())
                + " was restricted to " + former.audience().text()
                + (passesIdentity() ? "; it also " + identity : "");
    }
}
