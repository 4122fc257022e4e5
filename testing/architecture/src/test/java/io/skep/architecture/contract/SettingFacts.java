package io.skep.architecture.contract;

import io.skep.api.contract.Contract;
import io.skep.api.contract.JsonShape;
import io.skep.provision.inventory.InventoryReader;
import io.skep.yaml.YamlReader;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Describes the flags of {@code skepd}, and the keys of {@code daemon.json} and {@code cluster.yaml}. */
final class SettingFacts {
    private SettingFacts() {}

    static void addDaemon(Contract contract) throws ReflectiveOperationException {
        List<String> flags = new ArrayList<>();
        List<String> keys = new ArrayList<>();
        for (Object flag : table("DaemonFlag")) {
            Object key = field(flag, "key");
            String name = text(flag, "name");
            flags.add(name + " arity " + (text(flag, "placeholder").isEmpty() ? 0 : 1));
            if (!text(flag, "shortName").isEmpty()) {
                flags.add(text(flag, "shortName") + " is " + name);
            }
            if (key != null) {
                flags.add(name + " sets " + text(key, "key"));
                keys.add(text(key, "key") + " " + text(key, "type").toLowerCase(Locale.ROOT));
                keys.add(text(key, "key") + " is known");
            }
            flags.add(name + " is known");
        }
        // These are ignored with some values, and may become real settings.
        for (Object option : table("DockerdOnlyOption")) {
            ((List<?>) Objects.requireNonNull(field(option, "flags"))).forEach(name -> flags.add(name + " is known"));
            if (field(option, "key") != null) {
                keys.add(text(option, "key") + " is known");
            }
        }
        contract.add("skepd", flags);
        contract.add("daemon.json", keys);
    }

    /**
     * The reader has no table of keys, but rejects unknown ones: the facts are the keys of examples that it accepts.
     */
    static void addInventory(Contract contract, Path examples) throws IOException {
        List<String> keys = new ArrayList<>();
        for (String document : Files.readString(examples).split("(?m)^---$", -1)) {
            byte[] content = document.getBytes(StandardCharsets.UTF_8);
            var _ = InventoryReader.read(examples.toString(), content);
            keys.addAll(
                    JsonShape.of(YamlReader.parse(examples.toString(), content).toJson()));
        }
        contract.add("cluster.yaml", keys);
    }

    private static List<?> table(String type) throws ReflectiveOperationException {
        Field all = Class.forName("io.skep.config." + type).getDeclaredField("ALL");
        all.setAccessible(true);
        return (List<?>) all.get(null);
    }

    private static String text(Object row, String name) throws ReflectiveOperationException {
        return String.valueOf(field(row, name));
    }

    private static @Nullable Object field(Object row, String name) throws ReflectiveOperationException {
        Field field = row.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(row);
    }
}
