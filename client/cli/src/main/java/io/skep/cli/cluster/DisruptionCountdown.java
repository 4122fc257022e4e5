package io.skep.cli.cluster;

import io.skep.provision.apply.Provisioner;
import java.io.InterruptedIOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Lists the changes that stop containers, and leaves time for Ctrl-C. It reads no input, so that scripts finish. */
final class DisruptionCountdown implements Provisioner.DisruptionNotice {
    private static final int SECONDS = 30;

    private final ClusterProgress progress;
    private final PrintWriter out;
    private final boolean waits;
    private final Set<String> announced = new HashSet<>();

    DisruptionCountdown(ClusterProgress progress, PrintWriter out, boolean waits) {
        this.progress = progress;
        this.out = out;
        this.waits = waits;
    }

    @Override
    public void announce(List<String> disruptions) throws InterruptedIOException {
        List<String> added =
                disruptions.stream().filter(line -> !announced.contains(line)).toList();
        if (!announced.addAll(added)) {
            return;
        }
        progress.finish();
        progress.printDisruptions(added);
        if (waits) {
            countDown();
        }
        out.println();
    }

    private void countDown() throws InterruptedIOException {
        try {
            for (int left = SECONDS; left > 0; left--) {
                out.print("\rContinuing in " + left + " s. Press Ctrl-C to cancel; --yes skips this wait. ");
                out.flush();
                Thread.sleep(Duration.ofSeconds(1));
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }
}
