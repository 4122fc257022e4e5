package io.skep.provision.adopt;

import io.skep.common.json.JsonView;
import io.skep.provision.plan.AddressPlanner;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A request to a TCP port of an app, which is sent from the app's host.
 *
 * @param container the name of the app's container under Docker
 * @param protocol {@code tcp}, {@code http} or {@code https}
 * @param name the host name of the request
 * @param response an HTTP status, {@code open} or {@code closed}; empty until it is sent
 */
record AppProbe(String container, String protocol, String address, int port, String name, String response) {
    /** Runs a shell script on the app's host. */
    @FunctionalInterface
    interface HostShell {
        String run(String script, Map<String, String> variables) throws IOException;
    }

    private static final String CLOSED = "closed";

    /** Sends all requests at once, and returns them in order with their responses. */
    static List<AppProbe> send(List<AppProbe> probes, HostShell shell) throws IOException {
        if (probes.isEmpty()) {
            return List.of();
        }
        List<String> targets = new ArrayList<>();
        for (AppProbe probe : probes) {
            targets.add(
                    targets.size() + " " + probe.protocol + " " + probe.address + " " + probe.port + " " + probe.name);
        }
        Map<String, String> responses = new HashMap<>();
        shell.run(AdoptionScripts.load("ports"), Map.of("TARGETS", String.join("\n", targets)))
                .lines()
                .map(line -> line.split(" ", 2))
                .forEach(words -> responses.put(words[0], words[words.length - 1]));
        List<AppProbe> sent = new ArrayList<>();
        for (AppProbe probe : probes) {
            String response = responses.get(Integer.toString(sent.size()));
            if (response == null) {
                throw new IOException("failed to test " + probe.describe()
                        + "; install perl with its module IO::Socket::IP on the host");
            }
            sent.add(new AppProbe(probe.container, probe.protocol, probe.address, probe.port, probe.name, response));
        }
        return sent;
    }

    boolean responds() {
        return !response.equals(CLOSED);
    }

    /** Returns whether the response is no worse than an earlier one. A proxy without a route responds with 404. */
    boolean isAsGoodAs(AppProbe before) {
        if (before.status() == 0) {
            return responds();
        }
        return status() != 0 && (status() == before.status() || status() < 400 || before.status() >= 500);
    }

    private int status() {
        return response.matches("\\d{3}") ? Integer.parseInt(response) : 0;
    }

    /** Returns whether the port itself has responded to plain HTTP without an error. */
    boolean servesHttp() {
        return protocol.equals("http") && !isRouted() && status() != 0 && status() < 500 && status() != 400;
    }

    /** Returns whether the request goes to a proxy, with an app's host name. */
    boolean isRouted() {
        return !name.equals(AddressPlanner.withPort(address, port));
    }

    String describe() {
        String endpoint = AddressPlanner.withPort(address, port);
        return isRouted() ? name + " at " + endpoint : endpoint;
    }

    String describeResponse() {
        return status() == 0 ? response : "HTTP " + response;
    }

    static AppProbe read(JsonView json) {
        return new AppProbe(
                json.text("Container"),
                json.text("Protocol"),
                json.text("Address"),
                (int) json.number("Port"),
                json.text("Name"),
                json.text("Response"));
    }

    Map<String, Object> json() {
        return Map.of(
                "Container",
                container,
                "Protocol",
                protocol,
                "Address",
                address,
                "Port",
                port,
                "Name",
                name,
                "Response",
                response);
    }
}
