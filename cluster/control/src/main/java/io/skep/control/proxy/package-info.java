/** The HTTPS proxy's settings, and the routes that service labels define. */
@NullMarked
package io.skep.control.proxy;

import org.jspecify.annotations.NullMarked;
