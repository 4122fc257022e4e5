package io.skep.provision.inventory;

import io.skep.common.Subnet;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The {@code proxy} key of {@code cluster.yaml}.
 *
 * @param acme by the field names of {@code /skep/proxy/acme}; empty to leave the cluster's settings as they are
 */
public record ProxySection(
        boolean enabled,
        int httpPort,
        int httpsPort,
        List<String> lanSubnets,
        Map<String, Object> acme,
        ProxyRouting routing) {
    private static final int HTTP_PORT = 80;
    private static final int HTTPS_PORT = 443;
    static final int PORT_MAX = 65_535;
    private static final Map<String, String> ACME_FIELDS = Map.of(
            "email",
            "Email",
            "directory",
            "Directory",
            "ca-certificate",
            "CACertificate",
            "dns-provider",
            "DNSProvider",
            "dns-secret",
            "DNSSecret",
            "dns-server",
            "DNSServer",
            "dns-command",
            "DNSCommand",
            "dns-resolver",
            "DNSResolver");

    static ProxySection parse(YamlValue value) throws YamlException {
        if (value.toJson() instanceof Boolean enabled) {
            return new ProxySection(enabled, HTTP_PORT, HTTPS_PORT, List.of(), Map.of(), ProxyRouting.NONE);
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
                acme == null ? Map.of() : acmeFields(acme.asMapping("acme")),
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

    private static Map<String, Object> acmeFields(YamlValue.Mapping acme) throws YamlException {
        acme.allowOnly(Stream.concat(ACME_FIELDS.keySet().stream(), Stream.of("wildcards"))
                .sorted()
                .toList());
        Map<String, Object> fields = new TreeMap<>();
        for (Map.Entry<String, String> field : ACME_FIELDS.entrySet()) {
            YamlValue value = acme.get(field.getKey());
            fields.put(field.getValue(), value == null ? "" : value.asText(field.getKey()));
        }
        List<String> wildcards = new ArrayList<>();
        for (YamlValue item : items(acme, "wildcards")) {
            wildcards.add(item.asText("a wildcard"));
        }
        fields.put("Wildcards", wildcards);
        return fields;
    }

    private static List<YamlValue> items(YamlValue.Mapping mapping, String key) throws YamlException {
        YamlValue value = mapping.get(key);
        return value == null ? List.of() : value.asList(key);
    }
}
