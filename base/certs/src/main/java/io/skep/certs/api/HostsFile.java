package io.skep.certs.api;

import io.skep.certs.CredentialException;
import io.skep.common.text.InvalidTextException;
import io.skep.common.text.TextDecoder;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Parses the host list of a fleet: one host per line, its name followed by its addresses, separated by spaces, commas
 * or semicolons. Cells may be quoted as in CSV. {@code #} starts a comment. Empty lines and a header line are ignored.
 *
 * <p>Lines in {@code /etc/hosts} format (an IP address followed by names) are also accepted: the first name is the
 * host's, and several lines may each add an address. Loopback and similar local entries are ignored.
 */
public final class HostsFile {
    /**
     * A host of the fleet.
     *
     * @param addresses at least one is not a wildcard; clients connect to the first of those
     */
    public record HostEntry(String name, List<HostAddress> addresses) {
        public HostEntry {
            addresses = List.copyOf(addresses);
        }
    }

    private static final int MAXIMUM_SIZE = 1 << 20;
    private static final Pattern SEPARATOR = Pattern.compile("[\\s,;]+");
    private static final Pattern IP_ADDRESS = Pattern.compile("[0-9]+(\\.[0-9]+){3}|\\[?[0-9A-Fa-f]*:[0-9A-Fa-f:.]*]?");
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9]([A-Za-z0-9.-]{0,61}[A-Za-z0-9])?");
    /** A quoted CSV cell, or a bare word. */
    private static final Pattern CELL = Pattern.compile("\"([^\"]*)\"|[^\\s,;\"]+");

    /** An IP address, or a DNS name with a domain. */
    private static final Pattern QUALIFIED = Pattern.compile(".*[^.][.][^.].*|.*:.*:.*");

    /** Excel's line that declares the separator. */
    private static final Pattern SEPARATOR_LINE = Pattern.compile("(?i)\\s*\"?sep=.\"?\\s*");

    /** The words of common column titles. */
    private static final Set<String> TITLES = Set.of(("name host hostname machine node board server computer device"
                    + " ip ipv4 ipv6 dns fqdn address addresses alias aliases"
                    + " rechner rechnername gerät adresse adressen nom hôte adresses nombre equipo dirección"
                    + " nome indirizzo endereço naam adres")
            .split(" "));

    private static final Pattern TITLE_SEPARATOR = Pattern.compile("[\\s_-]+");

    private record Row(int number, List<String> words) {}

    /** Keyed by lower-case name. */
    private final Map<String, HostEntry> machines = new LinkedHashMap<>();

    /**
     * The line on which each lower-case host name, and each primary address (prefixed with a space), first occurred.
     */
    private final Map<String, Integer> lines = new HashMap<>();

    private HostsFile() {}

    /** Parses a file. An error names the file, the line and the cause. */
    public static List<HostEntry> read(Path file) throws CredentialException {
        try {
            if (Files.size(file) > MAXIMUM_SIZE) {
                throw new CredentialException(file + " is too large for a host list");
            }
            return parse(TextDecoder.read(file), file.toString());
        } catch (NoSuchFileException e) {
            throw new CredentialException(
                    file + " does not exist; create it with one line per host:" + " NAME ADDRESS…", e);
        } catch (InvalidTextException e) {
            throw new CredentialException(String.valueOf(e.getMessage()), e);
        } catch (IOException e) {
            throw new CredentialException("failed to read " + file + ": " + e.getMessage(), e);
        }
    }

    static List<HostEntry> parse(String text, String source) throws CredentialException {
        HostsFile file = new HostsFile();
        List<Row> rows = new ArrayList<>();
        int number = 0;
        for (String line : text.split("\r?\n|\r", -1)) {
            number++;
            List<String> words = words(line);
            boolean heading = rows.isEmpty() && (SEPARATOR_LINE.matcher(line).matches() || isHeader(words));
            if (!words.isEmpty() && !heading) {
                rows.add(new Row(number, words));
            }
        }
        rejectUnknownHeader(rows, source);
        for (Row row : rows) {
            try {
                file.add(row.words(), row.number());
            } catch (CredentialException e) {
                throw new CredentialException(source + ", line " + row.number() + ": " + e.getMessage(), e);
            }
        }
        if (file.machines.isEmpty()) {
            throw new CredentialException(source + " lists no hosts; expected one line per host: NAME ADDRESS…");
        }
        return List.copyOf(file.machines.values());
    }

    /** Splits a line. A quoted cell may hold several addresses, but a quoted name stays whole. */
    private static List<String> words(String line) {
        int comment = line.indexOf('#');
        List<String> cells = CELL.matcher(comment < 0 ? line : line.substring(0, comment))
                .results()
                .map(cell -> (cell.group(1) == null ? cell.group() : cell.group(1)).strip())
                .filter(cell -> !cell.isEmpty())
                .toList();
        List<String> words = new ArrayList<>();
        for (String cell : cells) {
            if (words.isEmpty() && cells.size() > 1) {
                words.add(cell);
            } else {
                SEPARATOR.splitAsStream(cell).filter(word -> !word.isEmpty()).forEach(words::add);
            }
        }
        return words;
    }

    private static boolean isHeader(List<String> words) {
        return words.size() > 1
                && words.stream()
                        .flatMap(TITLE_SEPARATOR::splitAsStream)
                        .allMatch(word -> TITLES.contains(word.toLowerCase(Locale.ROOT)));
    }

    /** An unrecognized header would be parsed as a host with a short DNS name, and get a certificate. */
    private static void rejectUnknownHeader(List<Row> rows, String source) throws CredentialException {
        if (rows.size() > 1 && !looksLikeMachine(rows.getFirst()) && looksLikeMachine(rows.getLast())) {
            Row first = rows.getFirst();
            throw new CredentialException(source + ", line " + first.number() + ": \"" + String.join(" ", first.words())
                    + "\" looks like a header, not a host; if it is a header, start the line with # (all columns after"
                    + " the name are read as addresses); otherwise add the host's IP address or full DNS name");
        }
    }

    private static boolean looksLikeMachine(Row row) {
        String name = row.words().getFirst().toLowerCase(Locale.ROOT);
        return row.words().stream().anyMatch(word -> QUALIFIED.matcher(word).matches())
                || row.words().stream()
                        .skip(1)
                        .anyMatch(word -> word.toLowerCase(Locale.ROOT).startsWith(name));
    }

    private void add(List<String> words, int number) throws CredentialException {
        if (IP_ADDRESS.matcher(words.getFirst()).matches()) {
            HostAddress address = HostAddress.parse(words.getFirst());
            if (words.size() == 1) {
                throw new CredentialException(address.text() + " has no name; expected NAME ADDRESS [ADDRESS…]");
            }
            if (!isLocalEntry(address, words.get(1))) {
                List<HostAddress> addresses = new ArrayList<>(List.of(address));
                addresses.addAll(addresses(words.subList(2, words.size())));
                add(words.get(1), addresses, true, number);
            }
        } else {
            add(words.getFirst(), addresses(words.subList(1, words.size())), false, number);
        }
    }

    /** Returns whether this is one of the standard local entries of {@code /etc/hosts}, such as localhost. */
    private static boolean isLocalEntry(HostAddress address, String name) {
        return InetAddress.ofLiteral(address.text()).isLoopbackAddress()
                || name.startsWith("ip6-")
                || name.equals("broadcasthost");
    }

    private static List<HostAddress> addresses(List<String> words) throws CredentialException {
        List<HostAddress> addresses = new ArrayList<>();
        for (String word : words) {
            addresses.add(HostAddress.parse(word));
        }
        return addresses;
    }

    /** @param more whether a machine may have several lines */
    private void add(String name, List<HostAddress> addresses, boolean more, int number) throws CredentialException {
        validateName(name);
        if (addresses.isEmpty()) {
            throw new CredentialException(name + " has no address; expected NAME ADDRESS [ADDRESS…]");
        }
        String called = addresses.stream()
                .filter(address -> !address.isWildcard())
                .findFirst()
                .orElseThrow(() -> new CredentialException(name + " has only the wildcard address "
                        + addresses.getFirst().text() + "; add an address that clients can connect to"))
                .text();
        String key = name.toLowerCase(Locale.ROOT);
        HostEntry before = machines.get(key);
        if (before != null && !more) {
            throw new CredentialException(
                    name + " is already listed in line " + lines.get(key) + "; put all its addresses on one line");
        }
        Integer other = lines.putIfAbsent(" " + called, number);
        if (other != null && before == null) {
            throw new CredentialException(called + " is already listed in line " + other
                    + "; give each host a unique address, and put all names of a host on one line");
        }
        lines.putIfAbsent(key, number);
        Stream<HostAddress> all =
                Stream.concat(before == null ? Stream.of() : before.addresses().stream(), addresses.stream());
        machines.put(
                key,
                new HostEntry(
                        before == null ? name : before.name(), all.distinct().toList()));
    }

    /** Validates a host or client name, which becomes a directory name and part of a certificate. */
    static void validateName(String name) throws CredentialException {
        if (name.equalsIgnoreCase(CertificateDirectory.CA_NAME)) {
            throw new CredentialException("invalid name \"" + name + "\": reserved for the CA; choose another name");
        }
        if (!NAME.matcher(name).matches()) {
            throw new CredentialException(
                    "invalid name \"" + name + "\": expected at most 63 letters, digits, dots and hyphens");
        }
    }
}
