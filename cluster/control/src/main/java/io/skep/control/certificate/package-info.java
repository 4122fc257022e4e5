/** The certificates of the HTTPS proxy. */
@NullMarked
package io.skep.control.certificate;

import org.jspecify.annotations.NullMarked;
