package io.skep.e2e.network;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Managers with LAN DNS and a web service, and this machine as a client of their floating address. */
final class FloatingAddressLab {
    private static final String SERVER = "echo hello >/tmp/name; httpd -f -p 80 -h /tmp & trap 'exit 0' TERM; wait";

    private final Lab lab;
    private final LabSwarm swarm;

    FloatingAddressLab(Lab lab, int managers) {
        this.lab = lab;
        this.swarm = new LabSwarm(lab);
        for (int i = 1; i <= managers; i++) {
            LabHost host = lab.add(i);
            host.startWithContainers("--lan-domain", "home");
            host.load(lab.image());
            if (i == 1) {
                swarm.init(host);
            } else {
                swarm.join(host, "manager");
            }
        }
        lab.host(1)
                .docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name=web",
                        "--mode=global",
                        "--publish=8080:80",
                        "bb:1",
                        "sh",
                        "-c",
                        SERVER)
                .expect();
        swarm.awaitRunning(lab.host(1), "web", managers);
    }

    String address() {
        return lab.net() + ".200";
    }

    List<LabHost> others(LabHost than) {
        return lab.hosts().stream().filter(host -> host != than).toList();
    }

    boolean holds(LabHost host) {
        return Shell.run("ip", "-n", lab.prefix() + host.number(), "-o", "address", "show", "eth0")
                .expect()
                .contains(address() + "/32");
    }

    /** Waits until exactly one of these hosts has the address, and the client reaches the service through it. */
    LabHost awaitHolder(List<LabHost> hosts) {
        List<LabHost> holders = new ArrayList<>();
        Await.until(
                "one manager serves the floating address",
                LabSwarm.SOON,
                () -> {
                    holders.clear();
                    hosts.stream().filter(this::holds).forEach(holders::add);
                    return holders.size() == 1 && responds();
                },
                () -> holders.stream().map(LabHost::name).toList().toString());
        return holders.getFirst();
    }

    /** The kernels complete the handshake, so its timeout can be short even on a busy machine. */
    boolean responds() {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(address(), 8080), 100);
            socket.setSoTimeout(2000);
            socket.getOutputStream().write("GET /name HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.UTF_8));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8).contains("hello");
        } catch (IOException _) {
            return false;
        }
    }

    /** Waits until a manager reports one holder, with all others on standby. */
    void awaitSettled(LabHost via) {
        Await.untilEquals("the managers on standby", LabSwarm.SOON, lab.hosts().size() - 1L, () -> {
            String status = via.skep("address", "status").out();
            return status.contains("holder")
                    ? status.lines().filter(line -> line.contains("standby")).count()
                    : -1L;
        });
    }
}
