package io.skep.compose.sops;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.backup.file.age.AgePrivateKey;
import io.skep.common.json.JsonTree;
import io.skep.common.json.JsonView;
import io.skep.common.text.TextDecoder;
import io.skep.http.JsonText;
import io.skep.yaml.YamlReader;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlWriter;
import java.io.IOException;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decrypts the dotenv, YAML, JSON and binary files of SOPS. They are recognized by their content. Comments are dropped.
 */
public final class SopsDecryptor {
    private static final Pattern DOTENV = Pattern.compile("(?m)^sops_mac=|^[\\w.-]++=ENC\\[AES256_GCM,");
    private static final Pattern CONVERTED_LINE_END = Pattern.compile("(?m)^sops_.*+\r");
    private static final Pattern TREE = Pattern.compile("(?m)^sops:|\"sops\"\\s*+:|: ?\"?ENC\\[AES256_GCM,data:");
    private static final Pattern INI = Pattern.compile("(?m)^\\[sops]");
    private static final Pattern NUMBER = Pattern.compile("-?[0-9]{1,400}(\\.[0-9]{1,400})?(e[+-]?[0-9]{1,3})?");

    private final List<AgePrivateKey> keys;
    private final Consumer<String> decrypted;

    /** @param decrypted receives each decrypted value, to keep it out of logs */
    public SopsDecryptor(List<AgePrivateKey> keys, Consumer<String> decrypted) {
        this.keys = keys;
        this.decrypted = decrypted;
    }

    /** A damaged file counts too, so that it is rejected, and not deployed as it is. A binary one does not. */
    public static boolean isEncrypted(byte[] content) {
        String text = TextDecoder.searchable(content);
        return text.contains("ENC[AES256_GCM,")
                && !(text.contains("\0") && text.contains("\uFFFD"))
                && Stream.of(DOTENV, TREE, INI)
                        .anyMatch(format -> format.matcher(text).find());
    }

    /** Returns the plaintext of an encrypted file, and any other file unchanged. */
    public byte[] decrypt(String name, byte[] content) throws IOException {
        if (!isEncrypted(content)) {
            return content;
        }
        try {
            String text = TextDecoder.decode("it", content);
            if (content.length > YamlReader.BYTES_MAX) {
                throw new IOException("it exceeds the limit of 1 MiB");
            }
            if (INI.matcher(text).find()) {
                throw new IOException(
                        "the INI format is not supported; encrypt it with --input-type binary --output-type binary");
            }
            if (text.stripLeading().startsWith("{")) {
                return json(name, JsonView.read(text.getBytes(UTF_8)));
            }
            return DOTENV.matcher(text).find() ? dotenv(text) : yaml(name, text);
        } catch (IOException e) {
            throw new IOException("failed to decrypt " + name + ": " + e.getMessage(), e);
        }
    }

    private byte[] dotenv(String text) throws IOException {
        Map<String, String> metadata = new HashMap<>();
        List<String> ageFiles = new ArrayList<>();
        List<Map.Entry<String, String>> variables = new ArrayList<>();
        // sops keeps a carriage return as part of a value, and writes none on its own lines.
        boolean converted = CONVERTED_LINE_END.matcher(text).find();
        for (String line : Stream.of(text.split(converted ? "\r?\n" : "\n", -1))
                .filter(each -> !each.isBlank() && !each.startsWith("#"))
                .toList()) {
            String[] pair = line.split("=", 2);
            if (pair.length < 2) {
                throw SopsCipher.changed();
            }
            String value = pair[1].replace("\\n", "\n");
            if (pair[0].matches("sops_age__list_[0-9]+__map_enc")) {
                ageFiles.add(value);
            } else if (pair[0].startsWith("sops_")) {
                metadata.put(pair[0], value);
            } else {
                variables.add(Map.entry(pair[0], value));
            }
        }
        SopsCipher cipher = new SopsCipher(
                new SopsCipher.Metadata(
                        ageFiles,
                        metadata.getOrDefault("sops_lastmodified", ""),
                        metadata.getOrDefault("sops_mac", ""),
                        "true".equals(metadata.get("sops_mac_only_encrypted"))),
                keys,
                decrypted);
        StringBuilder plain = new StringBuilder();
        for (Map.Entry<String, String> variable : variables) {
            String value = new String(nextVariable(cipher, variable), UTF_8);
            plain.append(variable.getKey())
                    .append('=')
                    .append(value.replace("\n", "\\n"))
                    .append('\n');
        }
        cipher.verify();
        return plain.toString().getBytes(UTF_8);
    }

    private static byte[] nextVariable(SopsCipher cipher, Map.Entry<String, String> variable) throws IOException {
        String path = variable.getKey() + ":";
        try {
            return cipher.next(variable.getValue(), path);
        } catch (IOException _) {
            // To sops, the byte order mark of the plain file is part of the first name.
            return cipher.next(variable.getValue(), "\ufeff" + path);
        }
    }

    /**
     * A binary file is stored as JSON with the one key {@code data}. As for sops, only its name tells it from a JSON
     * file.
     */
    private byte[] json(String name, JsonView document) throws IOException {
        SopsCipher cipher = cipher(document);
        boolean binary = !name.toLowerCase(Locale.ROOT).endsWith(".json")
                && document.fields().keySet().equals(Set.of("data", "sops"))
                && document.at("data").value() instanceof String;
        byte[] plain = binary
                ? cipher.next(document.text("data"), "data:")
                : (JsonText.compact(object(cipher, document, "")) + "\n").getBytes(UTF_8);
        cipher.verify();
        return plain;
    }

    /** One MAC covers all documents. */
    private byte[] yaml(String name, String text) throws IOException {
        // To sops, a merge key is part of the path like any other key.
        List<YamlValue> documents = YamlReader.parseAll(
                name, text.replaceAll("(?m)^([ -]*+)!!merge <<:", "$1\"<<\":").getBytes(UTF_8), Set.of());
        if (documents.isEmpty()) {
            throw SopsCipher.changed();
        }
        SopsCipher cipher = cipher(new JsonView(tree(documents.getFirst())));
        List<String> plain = new ArrayList<>();
        for (YamlValue document : documents) {
            plain.add(YamlWriter.write(object(cipher, new JsonView(tree(document)), "")));
        }
        cipher.verify();
        return String.join("---\n", plain)
                .replaceAll("(?m)^([ -]*+)\"<<\":", "$1<<:")
                .getBytes(UTF_8);
    }

    /** Unlike {@link YamlValue#toJson}, this reads exponents, which sops writes but leaves out of the MAC. */
    private static @Nullable Object tree(YamlValue value) {
        return switch (value) {
            case YamlValue.Scalar scalar ->
                scalar.plain() && NUMBER.matcher(scalar.text()).matches()
                        ? new BigDecimal(scalar.text())
                        : scalar.toJson();
            case YamlValue.Sequence sequence -> {
                List<@Nullable Object> items = new ArrayList<>();
                sequence.items().forEach(item -> items.add(tree(item)));
                yield items;
            }
            case YamlValue.Mapping mapping -> {
                Map<String, @Nullable Object> members = new LinkedHashMap<>();
                mapping.members().forEach((key, member) -> members.put(key, tree(member.value())));
                yield members;
            }
        };
    }

    private SopsCipher cipher(JsonView document) throws IOException {
        JsonView sops = document.at("sops");
        return new SopsCipher(
                new SopsCipher.Metadata(
                        sops.list("age").stream()
                                .map(recipient -> recipient.text("enc"))
                                .toList(),
                        sops.text("lastmodified"),
                        sops.text("mac"),
                        sops.flag("mac_only_encrypted")),
                keys,
                decrypted);
    }

    private static Map<String, @Nullable Object> object(SopsCipher cipher, JsonView object, String path)
            throws IOException {
        Map<String, @Nullable Object> plain = new LinkedHashMap<>();
        for (Map.Entry<String, JsonView> member : object.members().entrySet()) {
            if (!path.isEmpty() || !member.getKey().equals("sops")) {
                plain.put(member.getKey(), value(cipher, member.getValue(), path + member.getKey() + ":"));
            }
        }
        return plain;
    }

    private static @Nullable Object value(SopsCipher cipher, JsonView value, String path) throws IOException {
        return switch (value.value()) {
            case Map<?, ?> _ -> object(cipher, value, path);
            case List<?> _ -> {
                List<@Nullable Object> items = new ArrayList<>();
                for (JsonView item : value.list()) {
                    if (!SopsCipher.type(item.text()).equals("comment")) {
                        items.add(value(cipher, item, path));
                    }
                }
                yield items;
            }
            case String text -> typed(SopsCipher.type(text), cipher.next(text, path));
            case Boolean flag -> typed("bool", cipher.next(flag ? "True" : "False", path));
            case BigDecimal number -> {
                if (Math.abs((long) number.scale()) > JsonTree.NUMBER_LENGTH_MAX) {
                    throw SopsCipher.changed();
                }
                yield typed("float", cipher.next(number.stripTrailingZeros().toPlainString(), path));
            }
            case null, default -> null;
        };
    }

    private static Object typed(String type, byte[] value) {
        String text = new String(value, UTF_8);
        return switch (type) {
            case "bool" -> text.matches("(?i)true|false") ? Boolean.valueOf(text) : text;
            case "int", "float" -> NUMBER.matcher(text).matches() ? new BigDecimal(text) : text;
            default -> text;
        };
    }
}
