package io.skep.provision.inventory;

import io.skep.apitypes.proxy.AcmeOptions;
import io.skep.common.network.Subnet;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlValue;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The {@code proxy} key of {@code cluster.yaml}.
 *
 * @param acme null to leave the cluster's settings as they are
 */
public record ProxySection(
        boolean enabled,
        int httpPort,
        int httpsPort,
        List<String> lanSubnets,
        @Nullable AcmeOptions acme,
        ProxyRouting routing) {
    private static final int HTTP_PORT = 80;
    private static final int HTTPS_PORT = 443;
    static final int PORT_MAX = 65_535;

    static ProxySection parse(YamlValue value) throws YamlException {
        if (value.toJson() instanceof Boolean enabled) {
            return new ProxySection(enabled, HTTP_PORT, HTTPS_PORT, List.of(), null, ProxyRouting.NONE);
        }
        if (!(value instanceof YamlValue.Mapping proxy)) {
            throw value.position().error("invalid proxy: expected true, false or a mapping");
        }
        proxy.allowOnly(List.of(
                "http-port", "https-port", "outside-port", "lan-subnets", "tunnel", "request-log", "routes", "acme"));
        int http = port(proxy, "http-port", HTTP_PORT);
        int https = port(proxy, "https-port", HTTPS_PORT);
        if (http == https) {
            throw value.position().error("invalid proxy ports: HTTP and HTTPS cannot share port " + http);
        }
        YamlValue acme = proxy.get("acme");
        return new ProxySection(
                true,
                http,
                https,
                subnets(proxy),
                acme == null ? null : acmeOptions(acme.asMapping("acme")),
                ProxyRouting.parse(proxy));
    }

    private static int port(YamlValue.Mapping proxy, String key, int byDefault) throws YamlException {
        YamlValue value = proxy.get(key);
        return value == null ? byDefault : value.asInteger(key, 1, PORT_MAX);
    }

    private static List<String> subnets(YamlValue.Mapping proxy) throws YamlException {
        List<String> subnets = new ArrayList<>();
        for (YamlValue item : items(proxy, "lan-subnets")) {
            String text = item.asText("a LAN subnet");
            try {
                subnets.add(Subnet.parseNetwork(text).toString());
            } catch (IllegalArgumentException e) {
                throw item.position()
                        .error("invalid LAN subnet \"" + text + "\": expected a subnet such as 192.168.2.0/24");
            }
        }
        return subnets;
    }

    private static AcmeOptions acmeOptions(YamlValue.Mapping acme) throws YamlException {
        acme.allowOnly(List.of(
                "ca-certificate",
                "directory",
                "dns-command",
                "dns-provider",
                "dns-resolver",
                "dns-secret",
                "dns-server",
                "email",
                "wildcards"));
        List<String> wildcards = new ArrayList<>();
        for (YamlValue item : items(acme, "wildcards")) {
            wildcards.add(item.asText("a wildcard"));
        }
        return new AcmeOptions(
                text(acme, "email"),
                text(acme, "directory"),
                text(acme, "ca-certificate"),
                text(acme, "dns-provider"),
                text(acme, "dns-secret"),
                text(acme, "dns-server"),
                text(acme, "dns-command"),
                text(acme, "dns-resolver"),
                wildcards);
    }

    private static String text(YamlValue.Mapping mapping, String key) throws YamlException {
        YamlValue value = mapping.get(key);
        return value == null ? "" : value.asText(key);
    }

    private static List<YamlValue> items(YamlValue.Mapping mapping, String key) throws YamlException {
        YamlValue value = mapping.get(key);
        return value == null ? List.of() : value.asList(key);
    }
}
