package io.skep.backup.file.age;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A private key or passphrase that decrypts age files. */
public interface AgeIdentity {
    /** Returns the file key, or null if the stanza is for another identity. */
    byte @Nullable [] unwrap(AgeStanza stanza) throws IOException;
}
