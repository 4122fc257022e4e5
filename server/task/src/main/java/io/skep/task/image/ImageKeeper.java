package io.skep.task.image;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.common.util.concurrent.Uninterruptibles;
import io.grpc.Status;
import io.skep.agent.transport.ManagerConnector;
import io.skep.agent.transport.ManagerTransport.Connection;
import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.image.SpareImages;
import io.skep.image.SpareImages.Source;
import io.skep.linux.AtomicFiles;
import io.skep.task.data.path.RecordFile;
import io.skep.wire.HeldImage;
import io.skep.wire.HeldImages;
import io.skep.wire.ImageDuties;
import io.skep.wire.ImageDuty;
import io.skep.wire.ImageKeeperFile;
import io.skep.wire.ListNeededImagesRequest;
import io.skep.wire.NeededImagesGrpc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports which images of services this node has, and copies those that a manager asks it to keep. The report is
 * stored, because it is all that links a copy to its tag once the other node is gone.
 */
public final class ImageKeeper {
    private static final Logger LOG = LoggerFactory.getLogger(ImageKeeper.class);

    /** Between passes, because events come in bursts. */
    private static final Duration PAUSE = Duration.ofMillis(500);

    private static final Duration RECONNECT_DELAY = Duration.ofSeconds(3);
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final Duration RETRY_PERIOD = Duration.ofMinutes(1);
    private static final Duration REGISTRY_PERIOD = Duration.ofMinutes(10);
    private static final Duration UNUSED_REGISTRY_PERIOD = Duration.ofHours(1);
    private static final long RESERVE_BYTES = 1L << 30;

    /** An image is stored both compressed and unpacked. */
    private static final int DISK_BYTES_PER_BYTE = 4;

    private record Question(String reference, String digest, String registryAuth) {}

    private record Answer(Source source, boolean pullable, long nanos) {}

    private final Supplier<SpareImages> images;
    private final Path file;
    private final Semaphore news = new Semaphore(0);
    private final Map<Question, Answer> answers = new HashMap<>();
    private volatile ImageKeeperFile stored;
    private volatile Runnable listener = () -> {};
    private @Nullable Thread thread;

    /** The duties and images of the last pass. It is repeated only if they change, or after {@link #RETRY_PERIOD}. */
    private List<Object> surveyed = List.of();

    private long surveyedNanos;

    public ImageKeeper(Supplier<SpareImages> images, Path file) {
        this.images = images;
        this.file = file;
        this.stored = RecordFile.openOrReset(file, ImageKeeperFile.parser(), ImageKeeperFile.getDefaultInstance())
                .get();
    }

    public HeldImages held() {
        return stored.getHeld();
    }

    /** Returns the names of the copies that this node keeps, which a prune must leave. */
    public List<String> heldNames() {
        return held().getImagesList().stream()
                .map(ImageKeeper::nameOf)
                .filter(stored.getCreatedNamesList()::contains)
                .toList();
    }

    private static String nameOf(HeldImage image) {
        return SpareImages.nameOf(image.getReference(), image.getDigest());
    }

    public void setListener(Runnable changed) {
        listener = changed;
    }

    public void onEvent(EngineEvent event) {
        if (event.type().equals("image")) {
            news.release();
        }
    }

    public synchronized void start(ManagerConnector managers) {
        Thread previous = stop();
        thread = Thread.ofVirtual().name("image-keeper").start(() -> {
            if (previous != null) {
                Uninterruptibles.joinUninterruptibly(previous);
            }
            run(managers);
        });
    }

    /** Returns the thread that is about to end, if any. */
    public synchronized @Nullable Thread stop() {
        if (thread != null) {
            thread.interrupt();
        }
        return thread;
    }

    /** Forgets the cluster's references. The copies stay, like any other image. */
    public void leave() throws IOException, InterruptedException {
        Thread last = stop();
        if (last != null) {
            var _ = last.join(TIMEOUT);
        }
        stored = ImageKeeperFile.getDefaultInstance();
        Files.deleteIfExists(file);
    }

    private void run(ManagerConnector managers) {
        try {
            while (true) {
                try {
                    follow(managers);
                } catch (IOException | RuntimeException e) {
                    LOG.debug("image: failed to check the images of services: {}", e.toString());
                    boolean unsupported = Status.fromThrowable(e).getCode() == Status.Code.UNIMPLEMENTED;
                    Thread.sleep(unsupported ? RETRY_PERIOD : RECONNECT_DELAY);
                }
            }
        } catch (InterruptedException _) {
            LOG.trace("image: no longer checking the images of services");
        }
    }

    /** Ends after a while, because the manager may have lost contact with the others. */
    private void follow(ManagerConnector managers) throws IOException, InterruptedException {
        Connection connection = managers.openCurrent();
        try {
            for (long start = System.nanoTime(); !hasPassed(REGISTRY_PERIOD, start); ) {
                news.drainPermits();
                List<ImageDuty> duties = duties(connection);
                if (stored.getCreatedNamesCount() > 0 && !surveyed.contains(duties)) {
                    // This call makes the manager catch up. One that lags could make the node give up the last copy.
                    var _ = needed(connection);
                    duties = duties(connection);
                }
                if (!duties.isEmpty() || held().getImagesCount() + stored.getCreatedNamesCount() > 0) {
                    pass(duties, connection);
                }
                Thread.sleep(PAUSE);
                awaitNews(connection, duties);
            }
        } finally {
            connection.close();
        }
    }

    /** Returns when the duties or this node's images may have changed, or a retry is due. */
    private void awaitNews(Connection manager, List<ImageDuty> known) throws InterruptedException {
        ListenableFuture<ImageDuties> change = NeededImagesGrpc.newFutureStub(manager.channel())
                .awaitOtherDuties(ImageDuties.newBuilder().addAllDuties(known).build());
        change.addListener(news::release, Runnable::run);
        try {
            var _ = news.tryAcquire(RETRY_PERIOD.toMillis(), TimeUnit.MILLISECONDS);
        } finally {
            change.cancel(true);
        }
    }

    private static List<ImageDuty> duties(Connection manager) {
        return NeededImagesGrpc.newBlockingStub(manager.channel())
                .withDeadlineAfter(TIMEOUT)
                .duties(ListNeededImagesRequest.getDefaultInstance())
                .getDutiesList();
    }

    private static List<String> needed(Connection manager) {
        return NeededImagesGrpc.newBlockingStub(manager.channel())
                .withDeadlineAfter(TIMEOUT)
                .list(ListNeededImagesRequest.getDefaultInstance())
                .getImagesList();
    }

    private static boolean hasPassed(Duration time, long sinceNanos) {
        return System.nanoTime() - sinceNanos >= time.toNanos();
    }

    private void pass(List<ImageDuty> duties, Connection manager) throws InterruptedException {
        List<Object> inputs = List.of(duties, images.get().revision());
        if (inputs.equals(surveyed) && !hasPassed(RETRY_PERIOD, surveyedNanos)) {
            return;
        }
        Map<String, String> errors = new HashMap<>();
        held().getImagesList().forEach(image -> errors.put(nameOf(image), image.getError()));
        if (survey(duties, errors)) {
            // The duties follow from the report that has just changed.
            surveyed = List.of();
            news.release();
            return;
        }
        for (ImageDuty duty : duties) {
            if (duty.hasKeep() && lacks(duty.getKeep())) {
                errors.put(nameOf(duty.getKeep()), copy(duty));
                var _ = survey(duties, errors);
            }
        }
        if (!inputs.equals(surveyed)) {
            release(manager);
        }
        surveyed = inputs;
        surveyedNanos = System.nanoTime();
    }

    private boolean lacks(HeldImage version) {
        return held().getImagesList().stream()
                .noneMatch(image -> image.getError().isEmpty() && nameOf(image).equals(nameOf(version)));
    }

    private boolean has(HeldImage version) {
        return images.get().find(nameOf(version)).isPresent();
    }

    /**
     * Updates the report, and returns whether it has changed.
     *
     * @param errors why copies have failed, by their names
     */
    private boolean survey(List<ImageDuty> duties, Map<String, String> errors) throws InterruptedException {
        Map<Question, Answer> earlier = Map.copyOf(answers);
        answers.clear();
        HeldImages.Builder report = HeldImages.newBuilder();
        for (ImageDuty duty : duties) {
            SpareImages.Stored own = images.get().find(duty.getReference()).orElse(null);
            if (own != null) {
                report.addImages(describe(duty, own, isPullable(duty, own, earlier)));
            }
            HeldImage kept = duty.getKeep();
            if (!duty.hasKeep() || (own != null && own.digest().equals(kept.getDigest()))) {
                continue;
            }
            String error = errors.getOrDefault(nameOf(kept), "");
            if (has(kept)) {
                report.addImages(kept);
            } else if (!error.isEmpty()) {
                report.addImages(kept.toBuilder().setError(error));
            }
        }
        boolean changed = !report.build().equals(held());
        if (changed) {
            store(stored.toBuilder().setHeld(report));
            listener.run();
        }
        return changed;
    }

    private static HeldImage describe(ImageDuty duty, SpareImages.Stored own, boolean pullable) {
        HeldImage.Builder image = HeldImage.newBuilder()
                .setReference(duty.getReference())
                .setDigest(own.digest())
                .setPlatform(own.platform())
                .setSizeBytes(own.sizeBytes())
                .setPullable(pullable)
                .setFromWorker(own.fromWorker());
        if (!pullable && !duty.getReference().contains("@")) {
            // Nodes tell each other the time of a tag in milliseconds.
            image.setNamedAt(Times.of(own.namedAt().truncatedTo(ChronoUnit.MILLIS)));
        }
        return image.build();
    }

    private boolean isPullable(ImageDuty duty, SpareImages.Stored own, Map<Question, Answer> earlier)
            throws InterruptedException {
        if (stored.getCreatedNamesList().contains(SpareImages.nameOf(duty.getReference(), own.digest()))) {
            return false;
        }
        Question question = new Question(duty.getReference(), own.digest(), duty.getRegistryAuth());
        Answer answer = earlier.get(question);
        if (answer == null
                || hasPassed(duty.getCheckRegistry() ? REGISTRY_PERIOD : UNUSED_REGISTRY_PERIOD, answer.nanos())) {
            Source source = images.get().check(duty.getReference(), duty.getRegistryAuth());
            // A short outage of the network, as after a power cut, must not copy every image.
            boolean excused = source == Source.UNREACHABLE
                    && (answer == null
                            ? held().getImagesList().contains(describe(duty, own, true))
                            : answer.source() == Source.PULLABLE);
            answer = new Answer(source, source == Source.PULLABLE || excused, System.nanoTime());
        }
        answers.put(question, answer);
        return answer.pullable();
    }

    /** Returns the error, or the empty string. */
    private String copy(ImageDuty duty) throws InterruptedException {
        HeldImage version = duty.getKeep();
        try {
            if (Files.getFileStore(file.resolveSibling(".")).getUsableSpace()
                    < version.getSizeBytes() * DISK_BYTES_PER_BYTE + RESERVE_BYTES) {
                return "its disk lacks the space; free some";
            }
            if (!stored.getCreatedNamesList().contains(nameOf(version))) {
                store(stored.toBuilder().addCreatedNames(nameOf(version)));
            }
            images.get().copy(duty.getReference(), version.getDigest(), version.getPlatform(), duty.getRegistryAuth());
            LOG.info("image: keeping a copy of {}, which no registry has", duty.getReference());
            return "";
        } catch (IOException | EngineException e) {
            return String.valueOf(e.getMessage());
        }
    }

    /**
     * Removes the copies that neither a service nor a rollback needs. An older build stays until the next has arrived.
     */
    private void release(Connection manager) {
        List<String> unused = new ArrayList<>(stored.getCreatedNamesList());
        unused.removeAll(heldNames());
        if (unused.isEmpty()
                || held().getImagesList().stream()
                        .anyMatch(image -> !image.getError().isEmpty())) {
            return;
        }
        List<String> needed = needed(manager);
        List<String> left = new ArrayList<>(stored.getCreatedNamesList());
        if (left.removeIf(name -> unused.contains(name) && images.get().release(name, needed))) {
            store(stored.toBuilder().clearCreatedNames().addAllCreatedNames(left));
        }
    }

    /** A full disk must not keep the node from reporting. */
    private void store(ImageKeeperFile.Builder next) {
        stored = next.build();
        try {
            AtomicFiles.write(file, stored.toByteArray());
        } catch (IOException e) {
            LOG.info("image: failed to write {}: {}", file, e.getMessage());
        }
    }
}
