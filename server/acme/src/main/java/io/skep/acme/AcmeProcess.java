package io.skep.acme;

import io.skep.acme.client.AcmeClientMain;
import io.skep.common.ChildJvm;
import io.skep.wire.AcmeRequest;
import io.skep.wire.AcmeSettings;
import io.skep.wire.CertificateFailure;
import io.skep.wire.CertificateOutcome;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The ACME client's process, which keeps its libraries out of the daemon's memory. It starts with the first request,
 * and again if the settings change. Keys and credentials reach it through a pipe. Not thread-safe.
 */
final class AcmeProcess implements AutoCloseable {
    /** Longer than all waits of one step together. */
    private static final Duration TIMEOUT = Duration.ofMinutes(20);

    private @Nullable Process process;
    private AcmeSettings settings = AcmeSettings.getDefaultInstance();

    CertificateOutcome perform(AcmeRequest request) throws InterruptedException {
        try {
            Process child = running(request.getSettings());
            return ChildJvm.exchange("acme-pipe", TIMEOUT, () -> exchange(child, request));
        } catch (IOException e) {
            return failed("failed to run the ACME client: " + e.getMessage());
        } catch (TimeoutException _) {
            return failed("the ACME client timed out after " + TIMEOUT.toMinutes() + " minutes");
        }
    }

    private static CertificateOutcome exchange(Process child, AcmeRequest request)
            throws IOException, InterruptedException {
        request.writeDelimitedTo(child.getOutputStream());
        child.getOutputStream().flush();
        CertificateOutcome outcome = CertificateOutcome.parseDelimitedFrom(child.getInputStream());
        if (outcome == null) {
            throw new IOException("it exited with status " + child.waitFor());
        }
        return outcome;
    }

    private Process running(AcmeSettings wanted) throws IOException {
        if (process != null && settings.equals(wanted)) {
            return process;
        }
        stop();
        settings = wanted;
        process = ChildJvm.builder(AcmeClientMain.class.getName(), 64).start();
        return process;
    }

    private CertificateOutcome failed(String detail) {
        stop();
        return CertificateOutcome.newBuilder()
                .setFailure(CertificateFailure.newBuilder().setDetail(detail))
                .build();
    }

    @Override
    public void close() {
        stop();
    }

    /** Frees the memory until the next request. */
    void stop() {
        if (process != null) {
            ChildJvm.kill(process);
            process = null;
        }
    }
}
