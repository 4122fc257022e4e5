package io.skep.acme.dns;

import java.io.IOException;
import java.util.function.BiConsumer;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Resolver;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.Update;

/** Edits records with dynamic updates (RFC 2136), signed with a TSIG key. */
public final class Rfc2136Dns implements DnsProvider {
    private static final int TTL_SECONDS = 60;

    private final String server;
    private final TSIG key;

    /** Takes the key in the format of {@code nsupdate -y}. */
    public Rfc2136Dns(String server, String secret) throws IOException {
        this.server = server;
        String[] parts = secret.strip().split(":", -1);
        if (parts.length != 3) {
            throw invalidKey();
        }
        try {
            this.key = new TSIG(TSIG.algorithmToName(parts[0]), parts[1], parts[2]);
        } catch (IllegalArgumentException _) {
            throw invalidKey();
        }
    }

    private static IOException invalidKey() {
        return new IOException(
                "invalid DNS secret: expected ALGORITHM:KEY-NAME:BASE64-KEY, with an algorithm such as hmac-sha256");
    }

    @Override
    public void add(String name, String value) throws IOException {
        send(name, value, Update::add);
    }

    @Override
    public void remove(String name, String value) throws IOException {
        send(name, value, Update::delete);
    }

    private void send(String name, String value, BiConsumer<Update, TXTRecord> change) throws IOException {
        Name owner = Name.fromString(name, Name.root);
        Resolver primary = AuthoritativeDns.resolver(server);
        primary.setTCP(true);
        Name zone = new AuthoritativeDns(primary).zone(owner);
        Update update = new Update(zone);
        change.accept(update, new TXTRecord(owner, DClass.IN, TTL_SECONDS, value));
        primary.setTSIGKey(key);
        Message response = primary.send(update);
        if (response.getRcode() != Rcode.NOERROR) {
            throw new IOException(server + " rejected the update of zone " + zone.toString(true) + ": "
                    + Rcode.string(response.getRcode()));
        }
    }
}
