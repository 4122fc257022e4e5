package io.skep.provision.adopt;

import io.skep.provision.ssh.RootShell;
import io.skep.provision.ssh.SshProcess;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;

/** Keeps a second adoption, from any computer, off a host. It expires a minute after its connection is lost. */
final class AdoptionLock implements AutoCloseable {
    private static final Duration RENEWAL_PERIOD = Duration.ofSeconds(10);
    private static final String HOLD = """
        umask 077
        exec 9>>/run/skep-adoption.lock
        flock -w 3 9 || { printf n; exit; }
        printf y
        while timeout --foreground 60 sh -c 'read -r _'; do :; done
        """;

    private final SshProcess holder;
    private final Thread renewer;

    AdoptionLock(RootShell shell) throws IOException {
        SshProcess process = shell.open(HOLD, Map.of());
        int answer = process.within(Duration.ofMinutes(1), () -> process.input().read());
        if (answer != 'y') {
            process.close();
            throw new IOException(
                    answer == 'n'
                            ? "another skep cluster adopt is working on this host; wait until it ends, or for a minute if it has lost its connection"
                            : "failed to lock the host: " + process.errorOutput());
        }
        this.holder = process;
        this.renewer = Thread.ofPlatform().daemon().start(() -> renew(process));
    }

    private static void renew(SshProcess process) {
        try (process;
                var out = process.output()) {
            while (process.isOpen()) {
                out.write('\n');
                out.flush();
                Thread.sleep(RENEWAL_PERIOD);
            }
        } catch (IOException | InterruptedException _) {
            // The end of its input makes the holder exit.
        }
    }

    /** Fails if another run may have taken over. */
    void require() throws IOException {
        if (!holder.isOpen()) {
            throw new IOException("the connection to the host was lost");
        }
    }

    @Override
    public void close() {
        renewer.interrupt();
    }
}
