package io.skep.proxy;

import io.skep.common.firewall.InputRules;
import io.skep.common.network.FirewallAdvice;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Stands in for another node's probe where there is none: a firewall admits a host's own connections. Thread-safe. */
final class OwnFirewall {
    private static final Logger LOG = LoggerFactory.getLogger(OwnFirewall.class);

    /** Reading the rules starts processes, so every other probe does without. */
    private static final Duration AGE_MAX = Duration.ofSeconds(ProbeSeries.PERIOD + 5);

    private @Nullable InputRules rules;
    private long expiryNanos = System.nanoTime();

    synchronized boolean blocks(int port) {
        if (System.nanoTime() - expiryNanos >= 0) {
            expiryNanos = System.nanoTime() + AGE_MAX.toNanos();
            try {
                rules = InputRules.read(program -> SearchPath.find(program).isPresent());
            } catch (IOException e) {
                rules = null;
                LOG.debug("proxy: failed to read the firewall's rules: {}", e.getMessage());
            }
        }
        return rules != null && rules.blocks(new FirewallAdvice.Port(port, "tcp"));
    }
}
