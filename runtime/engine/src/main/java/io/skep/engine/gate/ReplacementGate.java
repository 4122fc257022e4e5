package io.skep.engine.gate;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the containers of a manager from starting while another machine may have replaced it: after a boot until it has
 * asked, and for as long as it knows of a replacement. The answer is also in a file, so that a restart of the daemon
 * does not ask again. Thread-safe.
 */
public final class ReplacementGate {
    /** The gate's directory in the daemon's exec-root. */
    public static final String DIRECTORY = "gate";

    /** After this without an answer, containers start as under Docker. */
    private static final Duration ASKING_MAX = Duration.ofSeconds(20);

    private static final Logger LOG = LoggerFactory.getLogger(ReplacementGate.class);

    private final StackClaimStore claims;

    /** Has the reason why nothing may start, or is empty. */
    private final Path file;

    private final long askingEndNanos = System.nanoTime() + ASKING_MAX.toNanos();
    private boolean answered;
    private Optional<String> refusal = Optional.empty();

    /** @param runDirectory does not survive a reboot */
    public ReplacementGate(StackClaimStore claims, Path runDirectory) {
        this.claims = claims;
        this.file = runDirectory.resolve("replacement");
        try {
            refusal = Optional.of(Files.readString(file)).filter(reason -> !reason.isEmpty());
            answered = true;
        } catch (IOException _) {
            // The node has not asked since the boot.
        }
    }

    /** Lets containers start. */
    public void open() {
        answer(Optional.empty());
    }

    public void close(String reason) {
        answer(Optional.of(reason));
    }

    private synchronized void answer(Optional<String> reason) {
        if (answered && refusal.equals(reason)) {
            return;
        }
        answered = true;
        refusal = reason;
        notifyAll();
        try {
            Files.createDirectories(file.getParent());
            AtomicFiles.write(file, reason.orElse("").getBytes(UTF_8));
        } catch (IOException e) {
            LOG.warn("failed to write {}: {}", file, e.getMessage());
        }
    }

    /** Waits while the node is asking, and returns why nothing may start. */
    public synchronized Optional<String> refusal() throws InterruptedException {
        while (!answered
                && askingEndNanos - System.nanoTime() > 0
                && claims.read().getReplaceable()) {
            TimeUnit.NANOSECONDS.timedWait(this, askingEndNanos - System.nanoTime());
        }
        return refusal;
    }

    /** Returns when containers may start, and whether the node has been replaced until then. */
    synchronized boolean await() throws InterruptedException {
        boolean wasReplaced = refusal().isPresent();
        while (refusal.isPresent()) {
            wait();
        }
        return wasReplaced;
    }
}
