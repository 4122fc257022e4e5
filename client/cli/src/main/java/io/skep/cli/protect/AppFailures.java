package io.skep.cli.protect;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.JsonFields;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiExchange;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.Set;

/** The apps for which a command has failed. With {@code --all}, one app's failure does not stop the others. */
final class AppFailures {
    interface Step {
        void run() throws IOException, InterruptedException;
    }

    private final CommandContext terminal;
    private final Set<String> names = new LinkedHashSet<>();

    AppFailures(CommandContext terminal) {
        this.terminal = terminal;
    }

    void attempt(AppKey app, Step step) throws IOException, InterruptedException {
        try {
            step.run();
        } catch (ApiExchange.UnreachableException e) {
            throw e;
        } catch (IOException e) {
            String name = StackLabels.appName(app.key());
            terminal.warn(JsonFields.printable(name + ": " + e.getMessage()));
            names.add(name);
        }
    }

    /** @param heading precedes the apps' names in the error */
    void requireNone(String heading) throws IOException {
        if (!names.isEmpty()) {
            throw new IOException(heading + " " + String.join(", ", names) + "; see above");
        }
    }
}
