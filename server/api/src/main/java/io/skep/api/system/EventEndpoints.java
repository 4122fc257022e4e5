package io.skep.api.system;

import com.google.protobuf.Timestamp;
import io.skep.api.http.Call;
import io.skep.api.http.Filters;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.TimeParameters;
import io.skep.apitypes.ApiException;
import io.skep.common.ApiVersion;
import io.skep.common.Times;
import io.skep.operations.ClusterProvider;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.time.Instant;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** {@code /events}: streams cluster and engine events. */
public final class EventEndpoints {
    private static final Duration FOREVER = Duration.ofDays(365);

    /** RFC 7464: a record separator precedes each object. */
    private static final String JSON_SEQUENCE = "application/json-seq";

    private static final int RECORD_SEPARATOR = 0x1e;
    private static final Set<String> FORMATS = Set.of(JSON_SEQUENCE, "application/x-ndjson", "application/jsonl");
    private static final Pattern QUALITY = Pattern.compile(";\\s*q=([01](?:\\.[0-9]{1,3})?)");

    private final ClusterProvider clusterProvider;
    private final EventBuffer events;
    private final Predicate<EventMessage> visible;

    /** @param visible whether the caller may see an event */
    public EventEndpoints(ClusterProvider clusterProvider, EventBuffer events, Predicate<EventMessage> visible) {
        this.clusterProvider = clusterProvider;
        this.events = events;
        this.visible = visible;
    }

    public void addTo(Router router) {
        router.add("GET", "/events", this::stream);
    }

    private Reply stream(Call call) {
        Filters filters = Filters.parseAny(call.query("filters"));
        Timestamp since = time(call, "since");
        Timestamp until = time(call, "until");
        if (since != null && until != null && TimeParameters.compare(since, until) > 0) {
            throw new ApiException(
                    400,
                    "`since` time (" + call.query("since") + ") cannot be after `until` time (" + call.query("until")
                            + ")");
        }
        events.follow(clusterProvider.clusterOrNull());
        Instant end = until == null ? Instant.now().plus(FOREVER) : Times.of(until);
        String contentType = contentType(call);
        return new Reply.Streamed(200, contentType, out -> {
            try (EventBuffer.Listener listener =
                    events.listen(filters.get("type").contains(EventMessage.TASK))) {
                out.onEnd(listener::end);
                if (since != null || until != null) {
                    for (EventMessage event : listener.history()) {
                        boolean inTime = (since == null || TimeParameters.compare(event.time(), since) >= 0)
                                && (until == null || isZero(until) || TimeParameters.compare(event.time(), until) <= 0);
                        if (inTime && event.matches(filters) && visible.test(event)) {
                            out.write(line(event, call.version(), contentType));
                        }
                    }
                }
                // Live events are not filtered by time, because cluster events carry the leader's clock.
                while (end.isAfter(Instant.now())) {
                    EventMessage event = listener.next(waitMillis(end));
                    if (event == null) {
                        return;
                    }
                    if (event.matches(filters) && visible.test(event)) {
                        out.write(line(event, call.version(), contentType));
                    }
                }
            }
        });
    }

    /** Returns whether {@code until} is zero, with which clients request all past events and no new ones. */
    private static boolean isZero(Timestamp until) {
        return until.equals(Timestamp.getDefaultInstance());
    }

    private static long waitMillis(Instant end) {
        return Math.max(0, Duration.between(Instant.now(), end).toMillis());
    }

    private static @Nullable Timestamp time(Call call, String name) {
        String text = call.query(name);
        return text.isEmpty() ? null : TimeParameters.parse(name, text);
    }

    /** Returns the stream format that the client prefers; negotiation came with API 1.52. */
    private static String contentType(Call call) {
        String best = "application/json";
        if (call.version().before(1, 52)) {
            return best;
        }
        double bestQuality = 0;
        for (String range : String.join(",", call.headers().getAll("Accept")).split(",", -1)) {
            String type = range.split(";", 2)[0].strip().toLowerCase(Locale.ROOT);
            Matcher weight = QUALITY.matcher(range);
            double quality = weight.find() ? Double.parseDouble(weight.group(1)) : 1;
            if (FORMATS.contains(type) && quality > bestQuality) {
                best = type;
                bestQuality = quality;
            }
        }
        return best;
    }

    private static byte[] line(EventMessage event, ApiVersion version, String contentType) {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        if (contentType.equals(JSON_SEQUENCE)) {
            line.write(RECORD_SEPARATOR);
        }
        line.writeBytes(JsonOut.object(out -> event.write(out, version)));
        line.write('\n');
        return line.toByteArray();
    }
}
