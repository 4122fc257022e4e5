package io.skep.architecture.contract;

import io.skep.api.FakeNode;
import io.skep.api.Routes;
import io.skep.api.backend.EngineInfo;
import io.skep.api.contract.Contract;
import io.skep.api.system.EventBuffer;
import io.skep.common.label.SkepLabel;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Describes the build on the class path, without a daemon. {@code bin/record-contract} runs it on a release's jars. */
final class PublicNames {
    private PublicNames() {}

    /** Takes the release's source tree, the directory of the inputs, and the file to write. */
    public static void main(String[] arguments) throws IOException, ReflectiveOperationException {
        describe(Path.of(arguments[0]), Path.of(arguments[1])).write(Path.of(arguments[2]));
    }

    static Contract describe(Path tree, Path inputs) throws IOException, ReflectiveOperationException {
        Contract contract = new Contract();
        CommandFacts.addTo(contract);
        ReportFacts.addTo(contract, tree);
        SettingFacts.addDaemon(contract);
        SettingFacts.addInventory(contract, inputs.resolve("cluster.yaml"));
        contract.add(
                "labels",
                Stream.of(SkepLabel.values())
                        .flatMap(label -> label.targets().stream()
                                .map(target ->
                                        label.key() + " on " + target.name().toLowerCase(Locale.ROOT)))
                        .toList());
        EngineInfo engine =
                new EngineInfo("", "", "", "", "", tree.resolve("target/unused"), List::of, () -> false, List::of);
        contract.add(
                "routes",
                Routes.of(engine, new FakeNode(), new EventBuffer(), null).routes().stream()
                        .map(PublicNames::route)
                        .toList());
        new SourceFacts(tree).addTo(contract);
        return contract;
    }

    /** Drops the names of path parameters, which no caller sees. */
    private static String route(String pattern) {
        return pattern.replaceAll("\\{\\w+", "{");
    }
}
