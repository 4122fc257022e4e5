package io.skep.backup.file.age;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.Base64;
import java.util.List;

/**
 * One recipient's entry in the header of an age file.
 *
 * @param arguments the recipient type, then its parameters
 * @param body the file key, encrypted for that recipient
 */
public record AgeStanza(List<String> arguments, ByteString body) {
    boolean hasType(String type) {
        return arguments.getFirst().equals(type);
    }

    static String encode(byte[] bytes) {
        return Base64.getEncoder().withoutPadding().encodeToString(bytes);
    }

    /** Decodes base64, accepting only the canonical encoding that age requires. */
    static byte[] decode(String text) throws IOException {
        byte[] bytes;
        try {
            bytes = Base64.getDecoder().decode(text);
        } catch (IllegalArgumentException _) {
            throw damaged();
        }
        if (!encode(bytes).equals(text)) {
            throw damaged();
        }
        return bytes;
    }

    static IOException damaged() {
        return new IOException("the file is damaged: its age header is invalid");
    }
}
