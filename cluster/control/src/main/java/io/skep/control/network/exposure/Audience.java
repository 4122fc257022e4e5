package io.skep.control.network.exposure;

import io.skep.wire.ProxyRoute;
import io.skep.wire.RouteLogin;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Who gets through an {@link Entrance}, by the place that a client connects from. */
public record Audience(AdmittedUsers node, AdmittedUsers lan, AdmittedUsers routed, AdmittedUsers internet) {
    /** Where a client is, from near to far. A nearer client never has less access. */
    public enum Zone {
        NODE("on a node"),
        LAN("on the LAN"),
        /** Outside the LAN, with a route to any port of a node. The router decides whether such clients exist. */
        ROUTED("who can reach a node"),
        /** Reaches only the proxy, through a forwarded port or a tunnel. */
        INTERNET("on the internet");

        private final String phrase;

        Zone(String phrase) {
            this.phrase = phrase;
        }
    }

    static final Audience NOBODY = by(_ -> AdmittedUsers.NOBODY);

    private static Audience by(Function<Zone, AdmittedUsers> users) {
        return new Audience(
                users.apply(Zone.NODE), users.apply(Zone.LAN), users.apply(Zone.ROUTED), users.apply(Zone.INTERNET));
    }

    static Audience anyoneUpTo(Zone farthest) {
        return by(zone -> zone.compareTo(farthest) <= 0 ? AdmittedUsers.ANYONE : AdmittedUsers.NOBODY);
    }

    static Audience of(ProxyRoute route) {
        RouteLogin login = route.getOptions().getLogin();
        AdmittedUsers users =
                route.getDashboard() || route.getOptions().hasLogin() ? AdmittedUsers.of(login) : AdmittedUsers.ANYONE;
        AdmittedUsers inside = login.getExemptLan() ? AdmittedUsers.ANYONE : users;
        AdmittedUsers outside = route.getLanOnly() ? AdmittedUsers.NOBODY : users;
        return new Audience(inside, inside, outside, outside);
    }

    public AdmittedUsers from(Zone zone) {
        return switch (zone) {
            case NODE -> node;
            case LAN -> lan;
            case ROUTED -> routed;
            case INTERNET -> internet;
        };
    }

    /** Returns whether a client gets through. The user is null if it has not logged in. */
    public boolean admits(Zone zone, @Nullable String user) {
        return from(zone).admits(user);
    }

    /** Returns whether Skep keeps anyone out. */
    public boolean isRestricted() {
        return !routed.equals(AdmittedUsers.ANYONE);
    }

    public boolean includes(Audience other) {
        return Stream.of(Zone.values()).allMatch(zone -> from(zone).includes(other.from(zone)));
    }

    public Audience union(Audience other) {
        return by(zone -> from(zone).union(other.from(zone)));
    }

    /** Returns a phrase such as "anyone on the LAN, and user anna on the internet". */
    public String text() {
        Map<AdmittedUsers, String> farthest = new LinkedHashMap<>();
        for (Zone zone : Zone.values()) {
            farthest.put(from(zone), from(zone).text() + " " + zone.phrase);
        }
        farthest.remove(AdmittedUsers.NOBODY);
        return farthest.isEmpty() ? AdmittedUsers.NOBODY.text() : String.join(", and ", farthest.values());
    }
}
