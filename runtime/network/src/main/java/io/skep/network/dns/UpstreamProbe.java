package io.skep.network.dns;

import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import org.xbill.DNS.Type;

/**
 * Tests an upstream DNS server with a query for a random name that cannot exist, so that no cache has the answer. The
 * cluster's own LAN DNS servers answer that query with a marker instead of forwarding it. This reveals a loop on any
 * path: through the floating address, another address of a node, or a router that forwards to them.
 */
final class UpstreamProbe {
    private static final String MARKER = "skep-forwarding-loop";

    enum Result {
        ANSWERED,
        /** SERVFAIL or REFUSED, which a server that resolves only some domains sends too. */
        ERROR,
        NO_RESPONSE,
        LOOP
    }

    private final DnsForwarder forwarder = new DnsForwarder();
    private final String suffix;

    /** @param domain tells this cluster from another, whose LAN DNS may be its upstream */
    UpstreamProbe(String domain) {
        // Of the reserved top-level domains, resolvers forward only this one (RFC 6761).
        this.suffix = ".skep-probe-" + HexFormat.of().toHexDigits(domain.hashCode()) + ".example";
    }

    /** Blocks until the server responds or the query times out. */
    Result test(InetSocketAddress server) {
        return test(new DnsForwarder.Server(server, NetworkNamespace.ofProcess()));
    }

    Result test(DnsForwarder.Server server) {
        String name = HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextInt()) + suffix;
        try {
            byte[] answer = forwarder.queryUdp(server, DnsQuestion.of(name, Type.TXT));
            if (new String(answer, StandardCharsets.ISO_8859_1).contains(MARKER)) {
                return Result.LOOP;
            }
            return DnsForwarder.isError(answer) ? Result.ERROR : Result.ANSWERED;
        } catch (IOException _) {
            return Result.NO_RESPONSE;
        }
    }

    /** Returns the marker if the query is a probe of this cluster. */
    Optional<byte[]> response(DnsQuestion question) {
        return question.type() == Type.TXT && question.name().endsWith(suffix)
                ? Optional.of(question.textResponse(MARKER))
                : Optional.empty();
    }
}
