package io.skep.cli.compose;

import io.skep.cli.command.TextTable;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.ps.ListedContainer;
import io.skep.common.container.ComposeNames;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code skep compose top}: lists the processes of containers. */
@Command(name = "top", description = "List the processes in the containers.", footer = "skep compose top web")
final class ComposeTopCommand extends ComposeVerb {
    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> names = new ArrayList<>();

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        SelectedServices services = SelectedServices.of(session, names);

        List<List<String>> rows = new ArrayList<>();
        for (ListedContainer container :
                services.with(names.isEmpty() ? services.all() : List.of()).containers(session)) {
            if (!container.hasProcess()) {
                continue;
            }
            JsonView top = session.api().get("/containers/" + container.id() + "/top");
            if (rows.isEmpty()) {
                rows.add(row("SERVICE", "#", top.strings("Titles")));
            }
            String number = container.isOneOff() ? "-" : Long.toString(ComposeNames.number(container.slot()));
            top.list("Processes")
                    .forEach(process -> rows.add(row(container.owner().shortName(), number, process.strings())));
        }
        if (!rows.isEmpty()) {
            TextTable.lines(rows).forEach(session.terminal().out()::println);
        }
        return 0;
    }

    private static List<String> row(String service, String number, List<String> cells) {
        return Stream.concat(Stream.of(service, number), cells.stream())
                .map(JsonFields::printable)
                .toList();
    }
}
