package io.skep.acme.dns;

import io.skep.common.network.HostAndPort;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.CNAMERecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.ExtendedResolver;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.NSRecord;
import org.xbill.DNS.Name;
import org.xbill.DNS.Resolver;
import org.xbill.DNS.Section;
import org.xbill.DNS.SimpleResolver;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.Type;

/**
 * Looks for a TXT record at its zone's authoritative servers, as the CA will. The resolver is asked for the record only
 * if the LAN blocks those servers, because it may have cached the record's absence.
 */
final class AuthoritativeDns {
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(2);
    private static final int ALIASES_MAX = 4;
    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(3);
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    /** The time that a record gets to spread if it cannot be observed. */
    private static final Duration BLIND_DELAY = Duration.ofMinutes(2);

    private enum Presence {
        PRESENT,
        ABSENT,
        UNKNOWN
    }

    private final Resolver resolver;

    AuthoritativeDns(Resolver resolver) {
        this.resolver = resolver;
    }

    /** Uses the resolver at {@code HOST[:PORT]}, or the host's if that is empty. */
    static AuthoritativeDns through(String address) {
        return new AuthoritativeDns(address.isEmpty() ? new ExtendedResolver() : resolver(address));
    }

    static Resolver resolver(String address) {
        return new SimpleResolver(
                HostAndPort.parse(address, SimpleResolver.DEFAULT_PORT).resolve());
    }

    /** Follows the CNAMEs of a name, as far as the resolver responds. */
    String canonicalName(String name) {
        String current = name;
        for (int i = 0; i < ALIASES_MAX; i++) {
            Optional<String> target = alias(current);
            // A wildcard's CNAME, as to a dynamic DNS name, no longer applies once the name has a record.
            if (target.isEmpty() || target.equals(alias(current.replaceFirst("^[^.]*", "_skep-wildcard-test")))) {
                break;
            }
            current = target.get();
        }
        return current;
    }

    private Optional<String> alias(String name) {
        try {
            return query(resolver, Name.fromString(name, Name.root), Type.CNAME).stream()
                    .filter(CNAMERecord.class::isInstance)
                    .findFirst()
                    .map(record ->
                            ((CNAMERecord) record).getTarget().canonicalize().toString(true))
                    // It becomes part of a URL or an argument.
                    .filter(target -> target.matches("\\w[\\w.-]*"));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /**
     * Waits until all servers that respond have the value; if none responds, until the resolver has it, or for a fixed
     * time.
     */
    void await(String name, String value) throws IOException, InterruptedException {
        Name owner = Name.fromString(name, Name.root);
        long startNanos = System.nanoTime();
        while (true) {
            Thread.sleep(POLL_INTERVAL);
            Presence presence = atServers(owner, value);
            long elapsedNanos = System.nanoTime() - startNanos;
            if (presence == Presence.PRESENT
                    || (presence == Presence.UNKNOWN
                            && (elapsedNanos > BLIND_DELAY.toNanos() || isAtResolver(owner, value)))) {
                return;
            }
            if (elapsedNanos > TIMEOUT.toNanos()) {
                throw new IOException("the provider accepted the record, but the DNS servers of " + name
                        + " did not return it within " + TIMEOUT.toSeconds() + " s");
            }
        }
    }

    private Presence atServers(Name name, String value) {
        List<InetAddress> servers;
        try {
            servers = servers(zone(name));
        } catch (IOException _) {
            return Presence.UNKNOWN;
        }
        List<Presence> results =
                servers.stream().map(server -> atServer(server, name, value)).toList();
        return Stream.of(Presence.ABSENT, Presence.PRESENT)
                .filter(results::contains)
                .findFirst()
                .orElse(Presence.UNKNOWN);
    }

    private static Presence atServer(InetAddress address, Name name, String value) {
        Resolver server = new SimpleResolver(address);
        server.setTimeout(QUERY_TIMEOUT);
        try {
            Message response = send(server, name, Type.TXT);
            if (contains(response.getSection(Section.ANSWER), value)) {
                return Presence.PRESENT;
            }
            // Some routers redirect port 53 to their own cache.
            return response.getHeader().getFlag(Flags.AA) ? Presence.ABSENT : Presence.UNKNOWN;
        } catch (IOException _) {
            return Presence.UNKNOWN;
        }
    }

    private boolean isAtResolver(Name name, String value) {
        try {
            return contains(query(resolver, name, Type.TXT), value);
        } catch (IOException _) {
            return false;
        }
    }

    private static boolean contains(List<org.xbill.DNS.Record> records, String value) {
        return records.stream()
                .anyMatch(record ->
                        record instanceof TXTRecord text && text.getStrings().contains(value));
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
        return send(server, name, type).getSection(Section.ANSWER);
    }

    private static Message send(Resolver server, Name name, int type) throws IOException {
        return server.send(Message.newQuery(org.xbill.DNS.Record.newRecord(name, type, DClass.IN)));
    }
}
