package io.skep.daemon.metrics;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.manager.ClusterAccess;
import java.time.Instant;
import java.util.Collection;
import java.util.List;

/** Collects all metrics. It never waits for a quorum or for the engine to start. Not thread-safe. */
final class MetricsScraper {
    private static final int LENGTH_MARGIN = 16 << 10;

    private final MetricSources sources;
    private final ActivityMetrics activity;
    private final TaskActivity tasks = new TaskActivity();
    private int lastLength;

    MetricsScraper(MetricSources sources) {
        this.sources = sources;
        this.activity = new ActivityMetrics(sources);
    }

    /**
     * Returns a direct buffer that the caller must release. A buffer on the daemon's small heap would cause full
     * collections.
     */
    ByteBuf scrape() {
        ByteBuf page = Unpooled.directBuffer(lastLength + LENGTH_MARGIN);
        try {
            write(new Exposition(page));
            lastLength = page.readableBytes();
            return page.retain();
        } finally {
            page.release();
        }
    }

    private void write(Exposition out) {
        Engine engine = sources.engine();
        Collection<Container> containers =
                engine != null && engine.description().ready()
                        ? engine.containers().listed()
                        : List.of();
        ClusterAccess cluster = sources.node().cluster();
        // A replayed commit was counted before the restart.
        ClusterAccess current = cluster == null || cluster.isCatchingUp() ? null : cluster;
        activity.follow(current);
        tasks.follow(current);

        new NodeMetrics(out, sources).write(containers, cluster != null);
        activity.write(out, cluster != null);
        new ProxyMetrics(out, sources).writeRequests();
        if (cluster != null) {
            new ClusterMetrics(out, sources, cluster, cluster.now()).write(tasks);
        }
        if (sources.exposesNames()) {
            new ContainerMetrics(out, containers).write(Instant.now());
        }
    }
}
