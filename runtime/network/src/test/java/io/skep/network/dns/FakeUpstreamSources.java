package io.skep.network.dns;

import java.net.InetAddress;
import java.util.List;

/** A host whose DNS servers and gateways the test sets. */
final class FakeUpstreamSources implements UpstreamSources {
    volatile List<InetAddress> configured = List.of();
    volatile List<InetAddress> gateways = List.of();
    private volatile List<InetAddress> stored = List.of();

    @Override
    public List<InetAddress> configured() {
        return configured;
    }

    @Override
    public List<InetAddress> gateways() {
        return gateways;
    }

    @Override
    public List<InetAddress> lastUsable() {
        return stored;
    }

    @Override
    public void storeLastUsable(List<InetAddress> servers) {
        stored = servers;
    }
}
