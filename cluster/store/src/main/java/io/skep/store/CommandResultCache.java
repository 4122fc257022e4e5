package io.skep.store;

import io.skep.wire.CommandResult;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** An immutable record of recent command results by request ID, so that a retried command takes effect only once. */
final class CommandResultCache {
    static final int REMEMBERED_MAX = 4096;

    private static final CommandResultCache NONE = new CommandResultCache(HashTrie.empty(), HashTrie.empty(), 0, 0);

    private final HashTrie<CommandResult> byRequest;
    /** Request IDs by sequence number, from {@code oldest} (inclusive) to {@code next} (exclusive). */
    private final HashTrie<String> byTurn;

    private final long oldest;
    private final long next;

    private CommandResultCache(HashTrie<CommandResult> byRequest, HashTrie<String> byTurn, long oldest, long next) {
        this.byRequest = byRequest;
        this.byTurn = byTurn;
        this.oldest = oldest;
        this.next = next;
    }

    static CommandResultCache empty() {
        return NONE;
    }

    @Nullable
    CommandResult get(String requestId) {
        return byRequest.get(requestId);
    }

    /** Returns the cached request IDs, oldest first. */
    List<String> requestIds() {
        List<String> requests = new ArrayList<>();
        for (long turn = oldest; turn < next; turn++) {
            String request = byTurn.get(Long.toString(turn));
            if (request != null) {
                requests.add(request);
            }
        }
        return requests;
    }

    /** Returns a copy with the result added, evicting the oldest one if the cache is full. */
    CommandResultCache with(String requestId, CommandResult result) {
        HashTrie<CommandResult> results = byRequest.with(requestId, result);
        if (results.size() == byRequest.size()) {
            return new CommandResultCache(results, byTurn, oldest, next);
        }
        HashTrie<String> turns = byTurn.with(Long.toString(next), requestId);
        if (turns.size() <= REMEMBERED_MAX) {
            return new CommandResultCache(results, turns, oldest, next + 1);
        }
        String turn = Long.toString(oldest);
        String forgotten = turns.get(turn);
        return new CommandResultCache(
                forgotten == null ? results : results.without(forgotten), turns.without(turn), oldest + 1, next + 1);
    }
}
