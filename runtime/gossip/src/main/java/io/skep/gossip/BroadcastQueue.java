package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/**
 * A queue of messages that are each retransmitted a few times, enough to reach every node, and then dropped. A newer
 * message on a subject replaces the older one. The least transmitted messages are chosen first and, among those, the
 * longest, to fill datagrams well.
 *
 * <p>It holds at most {@link #BROADCASTS_MAX} messages; beyond that, the most transmitted are dropped early. Periodic
 * full syncs repair the loss.
 */
final class BroadcastQueue {
    static final int BROADCASTS_MAX = 8192;

    /** How many broadcasts may fail to fit before a datagram is considered full. */
    private static final int MISFITS_MAX = 16;

    private record Broadcast(Object subject, ByteString message, int sent, long sequence) {}

    private final TreeSet<Broadcast> order = new TreeSet<>(Comparator.comparingInt(Broadcast::sent)
            .thenComparingInt(news -> -news.message.size())
            .thenComparingLong(news -> -news.sequence));
    private final Map<Object, Broadcast> bySubject = new HashMap<>();
    private long sequence;

    /** Queues a broadcast, with {@code moreSendings} transmissions beyond the retransmit limit. */
    void add(Object subject, ByteString message, int moreSendings) {
        keep(new Broadcast(subject, message, -moreSendings, sequence++));
        if (order.size() > BROADCASTS_MAX) {
            drop(order.last());
        }
    }

    int size() {
        return order.size();
    }

    /** Whether a broadcast is unsent, or has used only its extra transmissions. */
    boolean hasUnsent() {
        return !order.isEmpty() && order.first().sent <= 0;
    }

    /** Returns the extra transmissions that remain for the first broadcast in the queue. */
    int extraTransmits() {
        return order.isEmpty() ? 0 : Math.max(0, -order.first().sent);
    }

    void clear() {
        order.clear();
        bySubject.clear();
    }

    /**
     * Returns the messages for one datagram, in the order in which they were queued, so that a deletion does not
     * overtake the entry that replaces it. An oversized message is returned alone.
     *
     * @param overheadBytes the framing overhead per message
     * @param sendingsMax the number of transmissions after which a message is dropped
     */
    List<ByteString> take(int bytesMax, int overheadBytes, int sendingsMax) {
        List<Broadcast> taken = new ArrayList<>();
        int left = bytesMax;
        int misfits = 0;
        for (Broadcast news : order) {
            int length = overheadBytes + news.message.size();
            if (length <= left) {
                taken.add(news);
                left -= length;
            } else if (length > bytesMax && taken.isEmpty()) {
                taken.add(news);
                break;
            } else if (++misfits == MISFITS_MAX) {
                break;
            }
            if (taken.size() == MemberlistCodec.COMPOUND_MAX - 1) {
                break;
            }
        }
        for (Broadcast news : taken) {
            drop(news);
            if (news.sent + 1 < sendingsMax) {
                keep(new Broadcast(news.subject, news.message, news.sent + 1, news.sequence));
            }
        }
        taken.sort(Comparator.comparingLong(Broadcast::sequence));
        return taken.stream().map(Broadcast::message).toList();
    }

    private void keep(Broadcast news) {
        Broadcast older = bySubject.put(news.subject, news);
        if (older != null) {
            order.remove(older);
        }
        order.add(news);
    }

    private void drop(Broadcast news) {
        bySubject.remove(news.subject);
        order.remove(news);
    }
}
