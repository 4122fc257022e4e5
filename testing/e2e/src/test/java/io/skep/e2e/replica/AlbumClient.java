package io.skep.e2e.replica;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.HttpsConnection;
import io.skep.e2e.lab.UmlLab;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;

/**
 * Uploads one photo at a time to the album's HTTPS name, from outside the cluster, and records the acknowledged ones.
 */
final class AlbumClient implements AutoCloseable {
    private static final Duration PHOTO_TIMEOUT = Duration.ofSeconds(3);
    private static final Duration LONG_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration CONNECT_INTERVAL = Duration.ofMillis(500);

    /** An acknowledged upload. Videos have odd numbers. */
    record Upload(long number, Instant sent, Instant acknowledged) {}

    private final UmlLab lab;
    private final Path rootCertificate;
    private final List<Upload> uploads = new CopyOnWriteArrayList<>();
    private final AtomicBoolean videoWanted = new AtomicBoolean();
    private final Thread thread;
    private volatile String lastError = "no error";

    AlbumClient(UmlLab lab, Path rootCertificate) {
        this.lab = lab;
        this.rootCertificate = rootCertificate;
        this.thread = Thread.startVirtualThread(this::upload);
    }

    private HttpsConnection connect() throws IOException {
        return new HttpsConnection(lab.connect(AlbumCampaign.FLOATING_HOST, 443), "album.home", rootCertificate);
    }

    private void upload() {
        long count = 0;
        try {
            while (true) {
                try (HttpsConnection connection = connect()) {
                    while (true) {
                        boolean video = videoWanted.get();
                        long number = 2 * ++count + (video ? 1 : 0);
                        Instant sent = Instant.now();
                        connection.setTimeout(video ? LONG_TIMEOUT : PHOTO_TIMEOUT);
                        var _ = connection.send("POST /" + number);
                        uploads.add(new Upload(number, sent, Instant.now()));
                        videoWanted.compareAndSet(video, false);
                    }
                } catch (IOException e) {
                    lastError = e.toString();
                    Thread.sleep(CONNECT_INTERVAL);
                }
            }
        } catch (InterruptedException _) {
            // The client is closed.
        }
    }

    /** Uploads a file that takes a while to copy. */
    void uploadVideo() {
        videoWanted.set(true);
        Await.until("the video is stored", AlbumCampaign.SETTLED, () -> !videoWanted.get(), () -> lastError);
    }

    List<Upload> uploads() {
        return List.copyOf(uploads);
    }

    Optional<Upload> firstSentAfter(Instant time) {
        return uploads.stream().filter(upload -> upload.sent().isAfter(time)).findFirst();
    }

    Upload awaitSentAfter(Instant time) {
        Await.until(
                "the app stores a photo",
                AlbumCampaign.SETTLED,
                () -> firstSentAfter(time).isPresent(),
                () -> lastError);
        return firstSentAfter(time).orElseThrow();
    }

    Duration longestPauseAfter(Instant time) {
        var _ = awaitSentAfter(Instant.now());
        List<Instant> times = uploads.stream().map(Upload::acknowledged).toList();
        return IntStream.range(1, times.size())
                .filter(i -> times.get(i).isAfter(time))
                .mapToObj(i -> Duration.between(times.get(i - 1), times.get(i)))
                .max(Duration::compareTo)
                .orElseThrow();
    }

    /** Returns the app's own account of its data. */
    JsonView contents() {
        return Await.untilMatches(
                "the app lists its photos", AlbumCampaign.SETTLED, this::list, json -> json.has("db"));
    }

    private JsonView list() {
        try (HttpsConnection connection = connect()) {
            connection.setTimeout(LONG_TIMEOUT);
            return JsonView.read(connection.send("GET /").getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            return new JsonView(e.toString());
        }
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
