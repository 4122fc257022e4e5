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
 * message on a subject replaces the older one. The least transmitted messages go first and, among those, the longest,
 * to fill datagrams well.
 *
 * <p>It holds at most {@link #NEWS_MAX} messages; beyond that, the most transmitted are dropped early. Periodic full
 * syncs repair the loss.
 */
final class Broadcasts {
    static final int NEWS_MAX = 8192;

    /** How many pieces of news that do not fit are tried before a datagram is full enough. */
    private static final int MISFITS_MAX = 16;

    private record News(Object subject, ByteString message, int sent, long sequence) {}

    private final TreeSet<News> order = new TreeSet<>(Comparator.comparingInt(News::sent)
            .thenComparingInt(news -> -news.message.size())
            .thenComparingLong(news -> -news.sequence));
    private final Map<Object, News> bySubject = new HashMap<>();
    private long sequence;

    /** Adds news that is to be sent so many times more than usually. */
    void add(Object subject, ByteString message, int moreSendings) {
        keep(new News(subject, message, -moreSendings, sequence++));
        if (order.size() > NEWS_MAX) {
            drop(order.last());
        }
    }

    int size() {
        return order.size();
    }

    /** Whether there is something that hardly anybody was told yet. */
    boolean fresh() {
        return !order.isEmpty() && order.first().sent <= 0;
    }

    /** Returns how many sendings more than usually are left for what is to go first. */
    int moreSendings() {
        return order.isEmpty() ? 0 : Math.max(0, -order.first().sent);
    }

    void clear() {
        order.clear();
        bySubject.clear();
    }

    /**
     * Returns messages for one datagram. One that is too long for any goes alone.
     *
     * @param overheadBytes what each message costs beside its length
     * @param sendingsMax after how many sendings a message is forgotten
     */
    List<ByteString> take(int bytesMax, int overheadBytes, int sendingsMax) {
        List<News> taken = new ArrayList<>();
        int left = bytesMax;
        int misfits = 0;
        for (News news : order) {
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
            if (taken.size() == MessageCodec.COMPOUND_MAX - 1) {
                break;
            }
        }
        for (News news : taken) {
            drop(news);
            if (news.sent + 1 < sendingsMax) {
                keep(new News(news.subject, news.message, news.sent + 1, news.sequence));
            }
        }
        return taken.stream().map(News::message).toList();
    }

    private void keep(News news) {
        News older = bySubject.put(news.subject, news);
        if (older != null) {
            order.remove(older);
        }
        order.add(news);
    }

    private void drop(News news) {
        bySubject.remove(news.subject);
        order.remove(news);
    }
}
