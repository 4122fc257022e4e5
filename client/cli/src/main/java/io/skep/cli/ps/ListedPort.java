package io.skep.cli.ps;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A port of a container.
 *
 * @param address empty if the port is only exposed
 */
public record ListedPort(String address, long published, long target, String protocol) {
    private static final Pattern BOUND = Pattern.compile(
            "\\[?([0-9a-fA-F.:]+)]?:([0-9]{1,5})(?:-([0-9]{1,5}))?:([0-9]{1,5})(?:-[0-9]{1,5})?(?:/([a-z]+))?");

    /** Joins the ports of the routing mesh, which only the service has, with those of the container. */
    static List<ListedPort> of(JsonView service, JsonView summary) {
        List<ListedPort> ports = new ArrayList<>();
        for (JsonView port : service.list("Endpoint", "Ports")) {
            if (!port.text("PublishMode").equals("host")) {
                ports.add(new ListedPort(
                        "0.0.0.0", port.number("PublishedPort"), port.number("TargetPort"), port.text("Protocol")));
            }
        }
        Matcher bound = BOUND.matcher(service.text("Spec", "Labels", SkepLabel.PORTS.key()));
        while (bound.find()) {
            long first = Long.parseLong(bound.group(2));
            long last = bound.group(3) == null ? first : Long.parseLong(bound.group(3));
            for (long port = first; port <= last; port++) {
                ports.add(new ListedPort(
                        bound.group(1),
                        port,
                        Long.parseLong(bound.group(4)) + port - first,
                        Objects.requireNonNullElse(bound.group(5), "tcp")));
            }
        }
        for (JsonView port : summary.list("Ports")) {
            ListedPort own = new ListedPort(
                    port.text("IP"), port.number("PublicPort"), port.number("PrivatePort"), port.text("Type"));
            if (own.published != 0
                    || ports.stream().noneMatch(each -> each.inside().equals(own.inside()))) {
                ports.add(own);
            }
        }
        return ports.stream()
                .distinct()
                .sorted(Comparator.comparingLong(ListedPort::target))
                .toList();
    }

    /** Returns such as {@code 80/tcp}. */
    public String inside() {
        return target + "/" + protocol;
    }

    /** Returns such as {@code 0.0.0.0:8080}. */
    public String outside() {
        return (address.contains(":") ? "[" + address + "]" : address) + ":" + published;
    }

    String text() {
        return published == 0 ? inside() : outside() + "->" + inside();
    }
}
