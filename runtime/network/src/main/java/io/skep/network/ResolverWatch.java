package io.skep.network;

import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Follows the host's DNS settings while containers run: updates their resolv.conf, and has the servers checked. */
final class ResolverWatch implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ResolverWatch.class);
    private static final Duration PERIOD = Duration.ofSeconds(5);

    private final Networks networks;
    private final NetworkFiles files;
    private final SandboxStore sandboxes;
    private final Thread thread = Thread.ofVirtual().name("host-resolver").unstarted(this::run);

    /** The host's settings that each container was last compared with. */
    private Map<LiveSandbox, List<NetworkFiles.ResolvConf>> applied = Map.of();

    ResolverWatch(Networks networks, NetworkFiles files, SandboxStore sandboxes) {
        this.networks = networks;
        this.files = files;
        this.sandboxes = sandboxes;
    }

    void start() {
        thread.start();
    }

    private void run() {
        long startNanos = System.nanoTime();
        try {
            while (true) {
                Thread.sleep(PERIOD);
                try {
                    check(Duration.ofNanos(System.nanoTime() - startNanos));
                } catch (IOException | RuntimeException e) {
                    LOG.debug("dns: failed to check the host's settings", e);
                }
            }
        } catch (InterruptedException _) {
            networks.hostDns().clear();
        }
    }

    private void check(Duration now) throws IOException {
        List<LiveSandbox> running = List.copyOf(sandboxes.all());
        refreshFiles(running);
        if (!running.isEmpty() && networks.isInSwarm()) {
            networks.hostDns().check(files.defaultServers(), now);
        } else {
            networks.hostDns().clear();
        }
    }

    private void refreshFiles(List<LiveSandbox> running) throws IOException {
        List<NetworkFiles.ResolvConf> settings = files.hostSettings();
        Map<LiveSandbox, List<NetworkFiles.ResolvConf>> next = new HashMap<>();
        // While DHCP renews a lease, the host may have no server; the previous ones are then the best guess.
        if (settings.stream().noneMatch(each -> each.servers().isEmpty())) {
            for (LiveSandbox live : running) {
                if (settings.equals(applied.get(live)) || refresh(live)) {
                    next.put(live, settings);
                }
            }
        }
        applied = next;
    }

    /** Returns false if it has to be repeated. */
    private boolean refresh(LiveSandbox live) {
        try {
            return live.whileStable(() -> {
                if (files.refreshResolvConf(live)) {
                    LOG.info("dns: applied the host's new settings to container {}", live.containerName());
                }
            });
        } catch (IOException e) {
            LOG.debug("dns: failed to update resolv.conf of container {}: {}", live.containerName(), e.getMessage());
            return false;
        }
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
