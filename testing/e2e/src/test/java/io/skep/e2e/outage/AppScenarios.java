package io.skep.e2e.outage;

import static io.skep.e2e.outage.OutageLab.filter;
import static io.skep.e2e.outage.OutageLab.removeFilter;
import static io.skep.e2e.outage.OutageLab.run;

import io.skep.e2e.lab.LabHost;
import io.skep.e2e.outage.Scenario.Effect;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;

/** The scenarios that affect only their own app, so that all of them fit into one round. */
final class AppScenarios {
    /** For the user anna and the password secret. */
    private static final String PASSWORD = "Authorization: Basic YW5uYTpzZWNyZXQ=";

    static final List<Scenario> ALL = List.of(
            outage("refuse", "refuse", OutageApp::routed),
            outage("error", "error", OutageApp::routed),
            outage("unavailable", "unavailable", OutageApp::routed),
            outage("hang", "hang", OutageApp::routed),
            outage("reset", "reset", OutageApp::routed),
            outage("garbage", "garbage", OutageApp::routed),
            outage("stalled-body", "stall", OutageApp::routed),
            switching("truncated", Effect.OUTAGE_WITH_GOOD_STATUS, "truncated", OutageApp::routed),
            switching("redirect-loop", Effect.OUTAGE_WITH_GOOD_STATUS, "redirect-loop", OutageApp::routed),
            switching(
                    "crash-loop",
                    Effect.CRASH_LOOP,
                    "crash",
                    app -> app.with("--restart-delay=2s").routed()),
            scenario(
                    "transmission-frozen",
                    Effect.OUTAGE,
                    AppScenarios::transmission,
                    app -> app.onProcess("kill -STOP $pid"),
                    app -> app.onProcess("kill -CONT $pid")),
            outage(
                    "probed-path-error",
                    "page-error",
                    app -> app.withProbe("/page").routed()),
            outage("login-hang", "hang", AppScenarios::behindLogin),
            outage("host-network-refuse", "refuse", OutageApp::onHostNetwork),
            outage("host-network-deadlock", "deadlock", OutageApp::onHostNetwork),
            outage("device-refuse", "refuse", OutageApp::asDevice),
            outage("probed-device-hang", "hang", app -> app.asDevice("--probe=/")),
            outage("http-port-hang", "hang", app -> app.withProbe("3000").published(3000)),
            switching("port-deadlock", Effect.OUTAGE_UNDER_LOAD, "deadlock", app -> app.published(3000)),
            switching("port-unread", Effect.OUTAGE_UNDER_LOAD, "unread", app -> app.published(3001)),
            scenario(
                    "device-silent",
                    Effect.OUTAGE,
                    OutageApp::asDevice,
                    app -> run(app.cluster.lanHost, filter("silence", "input", "tcp dport " + app.port + " drop")),
                    app -> run(app.cluster.lanHost, removeFilter("silence"))),
            scenario(
                    "task-firewall",
                    Effect.OUTAGE,
                    OutageApp::routed,
                    app -> app.onProcess("nsenter -t $pid -n " + filter("fault", "input", "tcp dport 3000 drop")),
                    app -> app.onProcess("nsenter -t $pid -n " + removeFilter("fault"))),
            scenario(
                    "task-frozen",
                    Effect.OUTAGE,
                    app -> app.published(3000),
                    app -> app.onProcess("kill -STOP $pid"),
                    app -> app.onProcess("kill -CONT $pid")),
            scenario(
                    "bind-full",
                    Effect.OUTAGE_OF_A_PAGE,
                    AppScenarios::withSmallDisk,
                    app -> run(app.cluster.victim, "head -c 64M /dev/zero >" + smallDisk(app) + "/filler || true"),
                    app -> run(app.cluster.victim, "rm " + smallDisk(app) + "/*")),
            scenario(
                    "error-during-backup",
                    Effect.OUTAGE,
                    app -> app.withVolume().routed(),
                    AppScenarios::failDuringUpload,
                    app -> app.behave("ok")),
            scenario(
                    "rejected",
                    Effect.OUTAGE,
                    app -> app.with("--update-failure-action=continue").routed(),
                    AppScenarios::useMissingImage,
                    AppScenarios::provideImage),
            scenario(
                    "recreated-backend",
                    Effect.REPAIRABLE,
                    AppScenarios::withBackend,
                    AppScenarios::recreateBackend,
                    _ -> {}),
            switching("broken-url", Effect.HARMLESS_ERRORS, "page-error", OutageApp::routed),
            switching(
                    "broken-replica",
                    Effect.HARMLESS_ERRORS,
                    "first-replica-error",
                    app -> app.with("--replicas=2", "--env=SLOT={{.Task.Slot}}").routed()),
            planned("restart", app -> app.startCommand("restart", app.name)),
            planned("stopping-backup", app -> app.startCommand("backup", "run", app.name)),
            planned("move", AppScenarios::move),
            odd("root-401", OutageApp::routed),
            odd("counts-logins", app -> app.clientsSend(PASSWORD).routed()),
            odd("root-404", OutageApp::routed),
            odd("root-500", OutageApp::routed),
            odd("root-long-poll", OutageApp::routed),
            odd("websocket-or-close", AppScenarios::webSocket),
            odd("websocket-only", AppScenarios::webSocket),
            odd("root-redirect", OutageApp::routed),
            odd("root-stream", OutageApp::routed),
            odd("get-only", OutageApp::routed),
            odd("own-name-only", OutageApp::routed),
            switching(
                    "long-poll",
                    Effect.NONE,
                    "long-poll",
                    app -> app.clientsWait(60).routed()),
            switching("slow", Effect.NONE, "slow", app -> app.clientsWait(60).routed()),
            switching(
                    "busy-port", Effect.NONE, "busy", app -> app.clientsWait(60).published(3001)),
            scenario(
                    "unpublished-port-closes",
                    Effect.NONE,
                    AppScenarios::worker,
                    app -> app.behave("worker-without-port"),
                    app -> app.behave("worker")));

    private AppScenarios() {}

    private static Scenario scenario(
            String name,
            Effect effect,
            Function<OutageApp, List<Entrance>> deploy,
            Consumer<OutageApp> begin,
            Consumer<OutageApp> undo) {
        return new Scenario(name, effect, false, deploy, begin, undo);
    }

    private static Scenario switching(
            String name, Effect effect, String mode, Function<OutageApp, List<Entrance>> deploy) {
        return scenario(name, effect, deploy, app -> app.behave(mode), app -> app.behave("ok"));
    }

    private static Scenario outage(String name, String mode, Function<OutageApp, List<Entrance>> deploy) {
        return switching(name, Effect.OUTAGE, mode, deploy);
    }

    /** An app that is odd from its start. */
    private static Scenario odd(String mode, Function<OutageApp, List<Entrance>> deploy) {
        return scenario(mode, Effect.NONE, app -> deploy.apply(app.behave(mode)), _ -> {}, _ -> {});
    }

    private static Scenario planned(String name, Consumer<OutageApp> command) {
        return scenario(
                name,
                Effect.HARMLESS_ERRORS,
                app -> app.behave("slow-start")
                        .withVolume()
                        .with("--label=io.skep.backup=stop")
                        .placed("node.hostname!=" + app.cluster.victim.name())
                        .routed(),
                command,
                _ -> {});
    }

    private static void move(OutageApp app) {
        OutageLab cluster = app.cluster;
        LabHost target =
                cluster.manager.docker("ps", "-qf", "name=" + app.name).expect().isEmpty()
                        ? cluster.manager
                        : cluster.bystander;
        app.startCommand("volume", "move", app.name, "--to", target.name());
    }

    private static List<Entrance> behindLogin(OutageApp app) {
        app.cluster.skep("dashboard", "up", "skep.home");
        app.cluster.skep("user", "invite", "guest", "--all-apps");
        // A token needs its app's route.
        app.with("--label=io.skep.proxy.login=all").routed();
        String header = app.cluster
                .skep("user", "token", "guest", app.name + ".home")
                .lines()
                .filter(line -> line.startsWith("Skep-Token:"))
                .findFirst()
                .orElseThrow();
        return app.clientsSend(header).entrances(Entrance.HTTPS);
    }

    /** A real app that counts each request without a password as a failed login. */
    private static List<Entrance> transmission(OutageApp app) {
        return app.with("--env=TRANSMISSION_WEB_HOME=/app")
                .running(
                        "/usr/bin/transmission-daemon --foreground --config-dir=/tmp --port=3000 --allowed=* --auth --username=anna --password=secret --no-portmap --no-dht --no-lpd --no-utp"
                                .split(" ", -1))
                .clientsSend(PASSWORD)
                .clientsRequest("/transmission/web/page.txt")
                .routed();
    }

    private static List<Entrance> webSocket(OutageApp app) {
        return app.clientsSend(
                        "Connection: Upgrade",
                        "Upgrade: websocket",
                        "Sec-WebSocket-Version: 13",
                        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==")
                .routed();
    }

    private static List<Entrance> worker(OutageApp app) {
        app.behave("worker").with("--network=inner").create();
        return List.of();
    }

    private static String smallDisk(OutageApp app) {
        return app.cluster.victim.directory() + "/disk-" + app.port;
    }

    private static List<Entrance> withSmallDisk(OutageApp app) {
        run(app.cluster.victim, "mkdir %1$s; mount -t tmpfs -o size=64m tmpfs %1$s".formatted(smallDisk(app)));
        return app.behave("write")
                .with("--mount=type=bind,dst=/data,src=" + smallDisk(app))
                .routed();
    }

    /** The victim needs longer for this upload than a finding may take. */
    private static void failDuringUpload(OutageApp app) {
        app.onProcess("head -c 6500K /dev/urandom >/proc/$pid/root/data/photo");
        app.behave("error").startCommand("backup", "run", app.name);
    }

    private static void useMissingImage(OutageApp app) {
        String image = app.cluster.lanHost.address() + ":5000/app:" + app.cluster.allocatePorts();
        app.cluster
                .manager
                .docker("service", "update", "-d", "--no-resolve-image", "--image=" + image, app.name)
                .expect();
    }

    private static void provideImage(OutageApp app) {
        String image = app.cluster
                .manager
                .docker("service", "inspect", "-f{{.Spec.TaskTemplate.ContainerSpec.Image}}", app.name)
                .expect();
        app.cluster.victim.docker("tag", "bb:1", image).expect();
    }

    private static List<Entrance> withBackend(OutageApp app) {
        OutageApp backend = app.part("inner").with("--network=inner");
        backend.create();
        backend.container();
        return app.with("--network=inner", "--env=BACKEND=" + backend.name)
                .running("/usr/sbin/haproxy", "-db", "-f", "/app/front.cfg")
                .published(3000);
    }

    private static void recreateBackend(OutageApp app) {
        app.part("inner").remove();
        app.part("inner").create();
    }
}
