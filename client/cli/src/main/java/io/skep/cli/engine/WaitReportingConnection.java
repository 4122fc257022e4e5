package io.skep.cli.engine;

import io.skep.http.EngineConnection;
import io.skep.http.WideningConsent;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintWriter;

/** A connection that tells the user what a request waits for, whenever that changes, and if it widens access. */
final class WaitReportingConnection implements EngineConnection {
    private final EngineConnection connection;
    private final PrintWriter err;
    private final WideningConsent consent;
    private String reported = "";

    WaitReportingConnection(EngineConnection connection, PrintWriter err, WideningConsent consent) {
        this.connection = connection;
        this.err = err;
        this.consent = consent;
    }

    @Override
    public WideningConsent wideningConsent() {
        return consent;
    }

    @Override
    public void onWait(String reason) {
        if (!reason.equals(reported)) {
            reported = reason;
            err.println("Waiting for " + JsonFields.printable(reason) + ".");
            err.flush();
        }
    }

    @Override
    public InputStream input() {
        return connection.input();
    }

    @Override
    public OutputStream output() {
        return connection.output();
    }

    @Override
    public boolean isOpen() {
        return connection.isOpen();
    }

    @Override
    public String errorOutput() {
        return connection.errorOutput();
    }

    @Override
    public void close() {
        connection.close();
    }
}
