package io.skep.acme.dns;

import io.skep.common.HostAndPort;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.CNAMERecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.ExtendedResolver;
import org.xbill.DNS.Message;
import org.xbill.DNS.NSRecord;
import org.xbill.DNS.Name;
import org.xbill.DNS.Resolver;
import org.xbill.DNS.Section;
import org.xbill.DNS.SimpleResolver;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.Type;

/**
 * Looks for a TXT record at its zone's authoritative servers, as the CA will. The resolver only finds those servers: it
 * would cache the record's absence.
 */
public final class AuthoritativeDns {
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(2);
    private static final int ALIASES_MAX = 4;

    private final Resolver resolver;

    AuthoritativeDns(Resolver resolver) {
        this.resolver = resolver;
    }

    /** Uses the resolver at {@code HOST[:PORT]}, or the host's if that is empty. */
    public static AuthoritativeDns through(String address) {
        return new AuthoritativeDns(address.isEmpty() ? new ExtendedResolver() : resolver(address));
    }

    static Resolver resolver(String address) {
        return new SimpleResolver(
                HostAndPort.parse(address, SimpleResolver.DEFAULT_PORT).resolve());
    }

    /** Waits until at least one server responds, and all that respond have the value. */
    public void await(String name, String value, Duration timeout) throws IOException, InterruptedException {
        long startNanos = System.nanoTime();
        while (!isPublished(Name.fromString(name, Name.root), value, ALIASES_MAX)) {
            if (System.nanoTime() - startNanos > timeout.toNanos()) {
                throw new IOException(
                        "the zone's DNS servers did not return the record within " + timeout.toSeconds() + " s");
            }
            Thread.sleep(POLL_INTERVAL);
        }
    }

    private boolean isPublished(Name name, String value, int aliasesLeft) throws IOException {
        boolean confirmed = false;
        for (InetAddress server : servers(zone(name))) {
            List<org.xbill.DNS.Record> records;
            try {
                records = query(new SimpleResolver(server), name, Type.TXT);
            } catch (IOException _) {
                // Such as an IPv6 address in a LAN without IPv6.
                continue;
            }
            confirmed = (!records.isEmpty() && records.getFirst() instanceof CNAMERecord alias)
                    ? aliasesLeft > 0 && isPublished(alias.getTarget(), value, aliasesLeft - 1)
                    : records.stream()
                            .anyMatch(record -> record instanceof TXTRecord text
                                    && text.getStrings().contains(value));
            if (!confirmed) {
                return false;
            }
        }
        return confirmed;
    }

    Name zone(Name name) throws IOException {
        for (Name zone = name; zone.labels() > 1; zone = new Name(zone, 1)) {
            for (var record : query(resolver, zone, Type.SOA)) {
                if (record.getType() == Type.SOA && record.getName().equals(zone)) {
                    return zone;
                }
            }
        }
        throw new IOException("no DNS zone found for " + name.toString(true));
    }

    private List<InetAddress> servers(Name zone) throws IOException {
        List<InetAddress> addresses = new ArrayList<>();
        for (var record : query(resolver, zone, Type.NS)) {
            if (record instanceof NSRecord server) {
                address(server.getTarget(), Type.A).ifPresent(addresses::add);
                address(server.getTarget(), Type.AAAA).ifPresent(addresses::add);
            }
        }
        return addresses;
    }

    private Optional<InetAddress> address(Name host, int type) throws IOException {
        return query(resolver, host, type).stream()
                .filter(record -> record.getType() == type)
                .map(record -> record instanceof ARecord ipv4 ? ipv4.getAddress() : ((AAAARecord) record).getAddress())
                .findFirst();
    }

    private static List<org.xbill.DNS.Record> query(Resolver server, Name name, int type) throws IOException {
        return server.send(Message.newQuery(org.xbill.DNS.Record.newRecord(name, type, DClass.IN)))
                .getSection(Section.ANSWER);
    }
}
