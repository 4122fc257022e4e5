package io.skep.e2e.install;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** An owner's ordinary steps with one client on a one-node cluster, and the effects of each. */
final class OwnerSteps {
    private final LabHost host;
    private final BiFunction<LabHost, String[], Shell.Result> client;
    private final Path project;
    private final List<Effect> effects = new ArrayList<>();

    /** @param data what the app sees: its version, secret, shipped files, and the rows in its two volumes */
    record Effect(
            String step, int exitCode, String data, List<String> specs, List<String> history, List<String> volumes) {
        List<String> lines() {
            return Stream.of(List.of("exit code " + exitCode, data), specs, history, volumes)
                    .flatMap(List::stream)
                    .toList();
        }
    }

    OwnerSteps(LabHost host, BiFunction<LabHost, String[], Shell.Result> client) {
        this.host = host;
        this.client = client;
        this.project = host.directory().resolve("notes");
    }

    List<Effect> run() throws IOException {
        write("image/Dockerfile", "FROM bb:1\nVOLUME /cache");
        host.docker("build", "-q", "-t", "notes:1", project + "/image").expect();
        write("settings/app.ini", "default");
        write("password", "rotated");
        step("init", "swarm init --advertise-addr " + host.address());
        step("pin", "volume policy pinned");

        deploy("deploy", "1", "");
        inApp(
                "echo a >>/data/rows; echo cached >/cache/rows; echo edited >/settings/app.ini; echo added >/settings/mine");
        deploy("deploy again", "1", "");
        deploy("update", "2", "");
        step("roll back", "stack rollback notes");
        deploy("safe update", "3", " --safe");
        inApp("echo b >>/data/rows");
        step("roll back the data", "stack rollback notes --data");
        deploy("failing safe update", "bad", " --safe");
        step("rotate", "secret rotate notes_token " + project + "/password");
        step("stop", "stop notes_app");
        step("start", "start notes_app");

        step(
                "configure backups",
                "backup configure --every 0 --repository %1$s/repository --password-file %1$s/password"
                        .formatted(project));
        step("back up", "backup run notes_data");
        inApp("echo c >>/data/rows");
        step("remove a volume in use", "volume rm notes_data");
        step("restore", "volume restore notes_data");

        step("remove", "stack rm notes");
        deploy("redeploy", "4", "");
        step("remove with volumes", "stack rm notes --volumes --yes");
        return effects;
    }

    private void deploy(String name, String version, String flags) throws IOException {
        write("compose.yaml", """
                services:
                  app:
                    image: notes:1
                    command: sh -c '[ $$VERSION != bad ] || { echo ruined >>/data/rows; exit 1; }; touch /ready; exec sleep 3600'
                    environment: {VERSION: "%s"}
                    healthcheck: {test: test -e /ready, interval: 1s, retries: 60}
                    secrets: [token]
                    volumes: ["data:/data", "./conf:/conf:ro", "./settings:/settings"]
                    stop_grace_period: 0s
                    deploy: {update_config: {monitor: 100ms}, restart_policy: {delay: 300ms}}
                volumes: {data: {}}
                secrets: {token: {file: ./token}}
                """.formatted(version));
        write("token", "token-" + version);
        write("conf/word", "word-" + version);
        step(name, "stack deploy --resolve-image never -c " + project + "/compose.yaml" + flags);
    }

    private void step(String name, String arguments) throws IOException {
        Shell.Result result = client.apply(host, arguments.split(" "));
        if (result.status() != 0) {
            System.out.println(host.name() + ": " + name + ": " + result.err().strip());
        }
        List<JsonView> services = get("/services").list();
        String data = services.stream().allMatch(service -> service.flag("Stopped"))
                ? host.docker("ps", "-q").expect()
                : inApp(
                        "echo $VERSION $(cat /run/secrets/token /conf/word /settings/* /data/rows /cache/rows 2>/dev/null)");
        List<String> specs = new ArrayList<>();
        services.forEach(service -> addValues("", service.at("Spec").value(), specs));
        // The order of an object's fields means nothing; that of an array's items, such as arguments, stays.
        specs.sort(Comparator.comparing(line -> line.substring(0, line.indexOf(" = "))));
        effects.add(new Effect(
                name,
                result.status(),
                data,
                specs,
                history(),
                describe(get("/skep/volumes").list("Volumes"), "Name", "Kind", "Services")));
    }

    private void addValues(String path, @Nullable Object json, List<String> lines) {
        switch (json) {
            case Map<?, ?> object -> object.forEach((key, field) -> addValues(path + "." + key, field, lines));
            case List<?> array -> array.forEach(item -> addValues(path + "[]", item, lines));
            case null, default -> lines.add(normalized(path + " = " + json));
        }
    }

    private List<String> history() throws IOException {
        JsonView history = get("/skep/stacks/notes/history");
        return Stream.of(
                        describe(List.of(history), "Current"),
                        describe(
                                history.list("Deployments"),
                                "Number",
                                "Phase",
                                "Plain",
                                "Services",
                                "Volumes",
                                "ReturnsTo",
                                "CanReturn"),
                        describe(history.list("Copies"), "Name", "Kind", "Deployment"))
                .flatMap(List::stream)
                .sorted()
                .toList();
    }

    private List<String> describe(List<JsonView> objects, String... fields) {
        return objects.stream()
                .map(object -> Stream.of(fields)
                        .map(field -> field + "=" + object.at(field).value())
                        .collect(Collectors.joining(" ")))
                .map(this::normalized)
                .sorted()
                .toList();
    }

    /** Replaces what differs between two clusters. */
    private String normalized(String text) {
        return text.replace(project.toString(), "PROJECT")
                .replaceAll("\\b[a-z0-9]{25}\\b", "ID")
                .replaceAll("\\d{8}T\\d{6}Z|(?<=revision = )\\d{10}", "TIME");
    }

    private String inApp(String command) {
        return host.docker("exec", "notes_app.1", "sh", "-c", command).expect();
    }

    private JsonView get(String path) throws IOException {
        return JsonView.read(
                host.api().send("GET", path, "", LabSwarm.SOON).body().getBytes(StandardCharsets.UTF_8));
    }

    private void write(String name, String content) throws IOException {
        Path file = project.resolve(name);
        Files.createDirectories(file.getParent());
        Files.writeString(file, content + "\n");
    }
}
