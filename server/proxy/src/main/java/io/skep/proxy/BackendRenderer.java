package io.skep.proxy;

import io.skep.network.service.ProxyBackend;
import io.skep.wire.BackendTls;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyOptions;
import io.skep.wire.ProxyRoute;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Renders {@code backends.cfg} once for each variant: a way to choose the address, with or without TLS. Routes share
 * these, so only the first use of a sticky direct backend or of a TLS setting needs a reload.
 */
final class BackendRenderer {
    private static final String TEMPLATE = HaproxyDraft.resource("backends.cfg");
    private static final Pattern IP_ADDRESS = Pattern.compile("[0-9.]+|[0-9a-fA-F.]*:[0-9a-fA-F.:]+");

    /**
     * The kernel picks a task for each connection, and HAProxy reuses a connection only for the same address. So the
     * address changes every 500 ms: requests then leave a task that is about to stop, and reach a new one.
     */
    private static final String ANY_TASK = """
            http-request set-dst date(0,ms),div(500),mod(@BLOCK_SIZE@),add(txn.block)
            """;

    /** A slot's address never changes, so a reused connection would stay with a task that is about to stop. */
    private static final String TASK_OF_SLOT = """
            option http-server-close
            http-reuse never
            http-request set-dst var(txn.slot),add(txn.block)
            """;

    /** The address serves clients without cookies, and the cookie those whose address changes. */
    private static final String CLIENT_SLOT = """
            acl has_slot req.cook(skep-sticky) -m reg '^[0-9]{1,3}$'
            http-request set-var(txn.slot) req.cook_val(skep-sticky),mod(@SLOTS@) if has_slot
            http-request set-var(txn.slot) var(txn.client),crc32(1),mod(@SLOTS@),set-var(txn.new_slot) unless has_slot
            http-response add-header Set-Cookie "skep-sticky=%[var(txn.slot)]; Path=/; HttpOnly; SameSite=Lax" if { var(txn.new_slot) -m found }
            """;

    private static final String RANDOM_SLOT = """
            http-request set-var(txn.slot) rand
            """;

    /** Devices close idle connections without notice, so a client's first request gets a new one. */
    private static final String ADDRESS_OF_SLOT = """
            http-reuse safe
            http-request set-var(txn.count) var(txn.block),map_str(addresses.map,1),add(0)
            http-request set-var(txn.address) var(txn.slot),mod(txn.count),concat(/,txn.block),map_str(addresses.map)
            http-request deny deny_status 503 unless { var(txn.address) -m found }
            http-request set-dst var(txn.address),field(1,/)
            http-request set-dst-port var(txn.address),field(2,/)
            """;

    private static final String TLS_UNAVAILABLE = """
            http-error status 503 content-type text/plain string "503 Service Unavailable: the proxy got no TLS connection to the service; for the cause, see skep proxy status\\n"
            """;

    private static final List<ProxyRoute> ALWAYS = List.of(
            ProxyRoute.getDefaultInstance(),
            ProxyRoute.newBuilder().setDirect(true).build(),
            ProxyRoute.newBuilder()
                    .setOptions(ProxyOptions.newBuilder().setSticky(true))
                    .build());

    private BackendRenderer() {}

    static void addTo(HaproxyDraft draft, ProxyConfig config, Map<String, ProxyBackend> backends, ProxyHost host) {
        Map<String, ProxyRoute> variants = new TreeMap<>();
        // HAProxy responds with 503 for a route whose variant is missing.
        Stream.concat(ALWAYS.stream(), config.getRoutesList().stream().filter(RouteMap::isValid))
                .filter(route -> !route.getOptions().hasTls()
                        || !host.unusableTls().contains(route.getOptions().getTls()))
                .forEach(route -> variants.putIfAbsent(variant(route), route));
        variants.forEach((variant, route) -> {
            boolean tls = route.getOptions().hasTls();
            draft.add(
                    HaproxyDraft.Section.BACKENDS,
                    TEMPLATE.replace("@VARIANT@", variant)
                            .replace("@UNAVAILABLE@\n", tls ? TLS_UNAVAILABLE.indent(2) : "")
                            .replace("@DESTINATION@\n", destination(route).indent(2))
                            .replace("@HTTP2@", tls ? "alpn h2 proto h2" : "proto h2")
                            .replace(
                                    "@SERVER@",
                                    server(route)
                                            + (tls
                                                    ? " "
                                                            + tls(
                                                                    route.getOptions()
                                                                            .getTls(),
                                                                    host.publicCas(),
                                                                    draft::file)
                                                    : "")));
        });
        addAddresses(draft, config, backends);
        DeviceRenderer.addTo(draft, config);
    }

    static String variant(ProxyRoute route) {
        ProxyOptions options = route.getOptions();
        BackendTls tls = options.getTls();
        return (route.getDirect() ? "direct" : "mesh")
                + (options.getSticky() ? "-sticky" : "")
                + (tls.getLegacy() ? "-legacy" : "")
                + (options.hasTls()
                        ? "-" + HaproxySetup.hash(tls.getUnverified() + " " + tls.getName() + " " + tls.getTrustedPem())
                        : "");
    }

    private static String destination(ProxyRoute route) {
        boolean sticky = route.getOptions().getSticky();
        if (route.getDirect()) {
            return (sticky ? CLIENT_SLOT : RANDOM_SLOT) + ADDRESS_OF_SLOT + DeviceRenderer.RULES;
        }
        return sticky ? CLIENT_SLOT + TASK_OF_SLOT : ANY_TASK;
    }

    /** Without pool-low-conn, idle connections to earlier addresses fill the pool, and most requests need a new one. */
    private static String server(ProxyRoute route) {
        return (route.getDirect() ? "direct 0.0.0.0:0" : "mesh 0.0.0.0:@HTTPS_PORT@")
                + " pool-purge-delay 1s pool-low-conn 1000";
    }

    /** Returns a server's TLS options, and passes on the file that they name. */
    static String tls(BackendTls tls, String publicCas, BiConsumer<String, String> files) {
        String sni = tls.getName().isEmpty() ? "" : " sni str(" + tls.getName() + ")";
        // One server stands for many backends, which must not be offered each other's sessions.
        String ssl =
                "ssl no-ssl-reuse" + sni + (tls.getLegacy() ? " ssl-min-ver TLSv1.0 ciphers DEFAULT:@SECLEVEL=0" : "");
        if (tls.getUnverified()) {
            return ssl + " verify none";
        }
        String file = publicCas;
        if (!tls.getTrustedPem().isEmpty()) {
            file = HaproxySetup.hash(tls.getTrustedPem()) + ".ca";
            files.accept(file, tls.getTrustedPem());
        }
        return ssl + " verify required ca-file " + file + (sni.isEmpty() ? "" : " verifyhost " + tls.getName());
    }

    /** Maps each direct backend's block to its number of addresses, and {@code INDEX/BLOCK} to {@code ADDRESS/PORT}. */
    private static void addAddresses(HaproxyDraft draft, ProxyConfig config, Map<String, ProxyBackend> backends) {
        Map<String, String> entries = new HashMap<>();
        for (ProxyRoute route : config.getRoutesList()) {
            ProxyBackend backend = backends.get(RouteBackends.id(route));
            List<String> addresses = route.getAddressesList().stream()
                    .filter(IP_ADDRESS.asMatchPredicate())
                    .toList();
            if (backend != null && !addresses.isEmpty()) {
                String block = Integer.toString(ProxyRenderer.key(backend));
                entries.put(block, Integer.toString(addresses.size()));
                for (int i = 0; i < addresses.size(); i++) {
                    entries.put(i + "/" + block, addresses.get(i) + "/" + route.getPort());
                }
            }
        }
        draft.map("addresses.map", entries);
    }
}
