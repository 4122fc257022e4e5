package io.skep.e2e.stack;

import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Publishes two versions of PostgreSQL or Gitea, and runs the script {@code upgrade} of its project at each seat. */
final class RealUpgrade {
    private static final Path LAYERS = Path.of("/var/cache/skep-tests/app-layers");
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private final ComposeLab lab;
    private final String app;

    RealUpgrade(ComposeLab lab, String app) {
        this.lab = lab;
        this.app = app;
    }

    /** Returns the failures. */
    List<String> run() throws IOException {
        if (app.equals("postgres")) {
            publish("17", List.of(app));
            publish("18", List.of(app, "postgresql=18"));
        } else {
            publish("1.25.4", List.of(app, "gitea=1.25.4"));
            publish("1.25.5", List.of(app, "gitea=1.25.5"));
        }
        return ComposeLab.atOnce(lab.seats(), this::upgrade).stream()
                .flatMap(Optional::stream)
                .toList();
    }

    private void publish(String tag, List<String> names) throws IOException {
        List<String> command = new ArrayList<>(List.of(ComposeLab.HOME + "/testing/lib/app-layers", LAYERS.toString()));
        command.addAll(names);
        Shell.run(TIMEOUT, Map.of(), command).expect();
        Path files = ComposeLab.DATA.resolveSibling("apps/images/" + app);
        List<Path> layers = new ArrayList<>(List.of(LAYERS.resolve("base.tar.gz")));
        names.forEach(name -> layers.add(LAYERS.resolve(name + ".tar.gz")));
        layers.add(lab.images().layer(files));
        lab.images().publish(app + "/" + app, tag, Files.readString(files.resolve("config.json")), layers);
    }

    private Optional<String> upgrade(ComposeSeat seat) {
        seat.create(app, app);
        Shell.Result result = seat.type(app, "exec 2>&1; set -ex; . ./upgrade", TIMEOUT);
        seat.remove(app);
        String outcome = "%s, %s: exit status %d".formatted(app, seat.name(), result.status());
        ComposeLab.log(outcome);
        return result.status() == 0 ? Optional.empty() : Optional.of(outcome + "; see " + seat.name() + ".txt");
    }
}
