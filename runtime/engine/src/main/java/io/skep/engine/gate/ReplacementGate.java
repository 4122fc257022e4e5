package io.skep.engine.gate;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the containers of a manager from starting while another machine may have replaced it: after a boot until it has
 * asked, and for as long as it knows of a replacement. The answer is a file, so that the node can give it while the
 * engine is starting, and a restart of the daemon does not ask again. Thread-safe.
 */
public final class ReplacementGate {
    /** The gate's directory in the daemon's exec-root. */
    public static final String DIRECTORY = "gate";

    /** After this without an answer, containers start as under Docker. */
    private static final Duration ASKING_MAX = Duration.ofSeconds(20);

    private static final Duration POLL_PERIOD = Duration.ofMillis(100);
    private static final Duration REPLACED_POLL_PERIOD = Duration.ofSeconds(1);
    private static final Logger LOG = LoggerFactory.getLogger(ReplacementGate.class);

    private final StackClaimStore claims;

    /** Has the reason why nothing may start, or is empty. */
    private final Path answer;

    private final long askingEndNanos = System.nanoTime() + ASKING_MAX.toNanos();

    /** @param runDirectory does not survive a reboot */
    public ReplacementGate(StackClaimStore claims, Path runDirectory) {
        this.claims = claims;
        this.answer = runDirectory.resolve("replacement");
    }

    /** Lets containers start. */
    public void open() {
        write("");
    }

    public void close(String reason) {
        write(reason);
    }

    private synchronized void write(String text) {
        try {
            if (!read().equals(Optional.of(text))) {
                Files.createDirectories(answer.getParent());
                AtomicFiles.write(answer, text.getBytes(UTF_8));
            }
        } catch (IOException e) {
            LOG.warn("failed to write {}: {}", answer, e.getMessage());
        }
    }

    private Optional<String> read() {
        try {
            return Optional.of(Files.readString(answer));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /** Waits while the node is asking, and returns why nothing may start. */
    public Optional<String> refusal() throws InterruptedException {
        while (read().isEmpty()
                && askingEndNanos - System.nanoTime() > 0
                && claims.read().getReplaceable()) {
            Thread.sleep(POLL_PERIOD);
        }
        return read().filter(reason -> !reason.isEmpty());
    }

    /** Returns when containers may start, and whether the node has been replaced until then. */
    boolean await() throws InterruptedException {
        boolean wasReplaced = false;
        while (refusal().isPresent()) {
            wasReplaced = true;
            Thread.sleep(REPLACED_POLL_PERIOD);
        }
        return wasReplaced;
    }
}
