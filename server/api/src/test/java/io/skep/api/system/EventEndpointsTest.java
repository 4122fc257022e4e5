package io.skep.api.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.skep.api.FakeNode;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseStream;
import io.skep.api.http.Router;
import io.skep.common.EngineEvent;
import io.skep.operations.ClusterProvider;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the selection of events by time and type. */
@Timeout(20)
class EventEndpointsTest {
    private final EventBuffer events = new EventBuffer();

    /** A client that collects the lines it receives. */
    private static final class Client implements ResponseStream {
        final BlockingQueue<String> lines = new LinkedBlockingQueue<>();
        final CompletableFuture<Runnable> end = new CompletableFuture<>();

        @Override
        public void write(byte[] piece) {
            lines.add(new String(piece, StandardCharsets.UTF_8));
        }

        @Override
        public void onEnd(Runnable action) {
            end.complete(action);
        }
    }

    private void tell(String name, Instant time) {
        events.add(new EngineEvent("volume", "create", name, Map.of(), time));
    }

    private Reply.StreamBody ask(String query) {
        Router router = new Router();
        new EventEndpoints(new ClusterProvider(new FakeNode()), events, _ -> true).addTo(router);
        return ((Reply.Streamed) router.handle("GET", "/events" + query, new DefaultHttpHeaders(), ByteString.EMPTY))
                .body();
    }

    @Test
    void streamsLiveEventsRegardlessOfTimestamp() throws Exception {
        tell("before", Instant.now());
        Client client = new Client();
        Reply.StreamBody body = ask("");
        CompletableFuture<Void> over = new CompletableFuture<>();
        Thread.ofVirtual().start(() -> {
            try {
                body.writeTo(client);
                over.complete(null);
            } catch (Exception e) {
                over.completeExceptionally(e);
            }
        });
        Runnable end = client.end.get();
        // Cluster events carry the leader's clock, which may be behind.
        tell("behind", Instant.EPOCH.plusSeconds(1));
        assertThat(client.lines.poll(20, TimeUnit.SECONDS)).contains("behind");
        end.run();
        over.get();
        assertThat(client.lines).isEmpty();
    }

    @Test
    void untilAloneReplaysHistory() throws Exception {
        tell("first", Instant.now().minusSeconds(100));
        tell("second", Instant.now().minusSeconds(10));
        for (String until : new String[] {"0", Long.toString(Instant.now().getEpochSecond())}) {
            Client client = new Client();
            ask("?until=" + until).writeTo(client);
            assertThat(client.lines).hasSize(2);
        }
        Client client = new Client();
        ask("?until=" + (Instant.now().getEpochSecond() - 50)).writeTo(client);
        assertThat(client.lines).singleElement().asString().contains("first");
    }

    @Test
    void taskEventsRequireExplicitFilter() throws Exception {
        try (EventBuffer.Listener all = events.listen(false);
                EventBuffer.Listener ofTasks = events.listen(true)) {
            events.add(new EngineEvent(EventMessage.TASK, "update", "t1", Map.of(), Instant.now()));
            tell("data", Instant.now());
            assertThat(Objects.requireNonNull(all.next(0)).id()).isEqualTo("data");
            assertThat(Objects.requireNonNull(ofTasks.next(0)).id()).isEqualTo("t1");
            assertThat(Objects.requireNonNull(ofTasks.next(0)).id()).isEqualTo("data");
        }
        Client client = new Client();
        ask("?until=0").writeTo(client);
        assertThat(client.lines).singleElement().asString().contains("data");
    }
}
