package io.skep.raft;

import io.skep.wire.RaftMember;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The addresses of the other managers, and when each last sent a message. */
final class KnownPeers {
    static final int UNKNOWN_PEERS_MAX = 64;

    private final RaftState state;

    private final Map<String, String> routes = new HashMap<>();
    private final Map<String, String> advertised = new HashMap<>();
    private final Map<String, Long> lastContactMillis = new HashMap<>();

    KnownPeers(RaftState state) {
        this.state = state;
    }

    /** Records a message, with the address that its sender advertises, which may be empty. */
    void received(String id, String address) {
        if (!address.isEmpty()) {
            if (advertised.size() >= UNKNOWN_PEERS_MAX) {
                advertised.keySet().removeIf(peer -> state.log.membership().get(peer) == null);
                lastContactMillis
                        .keySet()
                        .removeIf(peer -> state.log.membership().get(peer) == null);
            }
            advertised.put(id, address);
            routes.put(id, address);
        }
        lastContactMillis.put(id, state.now);
    }

    void disconnected(String id) {
        lastContactMillis.remove(id);
    }

    boolean hasRecentContact(String id) {
        Long at = lastContactMillis.get(id);
        return at != null && state.now - at <= state.timing.electionMaxMillis();
    }

    void setRoute(String id, String address) {
        routes.put(id, address);
    }

    /** Returns where to send messages for a manager, or an empty string if that is unknown. */
    String route(String id) {
        String route = routes.get(id);
        RaftMember member = state.log.membership().get(id);
        return route != null ? route : member != null ? member.getAddress() : "";
    }

    /** Returns the address that a manager advertised in its latest message. */
    @Nullable
    String advertisedAddress(String id) {
        return advertised.get(id);
    }

    void forgetAdvertisedAddress(String id) {
        advertised.remove(id);
    }
}
