@echo off
rem skep: starts the Skep client on Windows. It uses its bundled Java, or else any Java 25 or newer.
rem Environment: SKEP_JAVA_HOME (the Java to use), SKEP_JAVA_OPTIONS (further JVM options).
setlocal
for %%d in ("%~dp0..") do set "SKEP_CLIENT=%%~fd"
set "SKEP_JAVA="
if defined SKEP_JAVA_HOME call :use "%SKEP_JAVA_HOME%\bin\java.exe"
if exist "%SKEP_CLIENT%\java\bin\java.exe" call :use "%SKEP_CLIENT%\java\bin\java.exe"
if defined JAVA_HOME call :use "%JAVA_HOME%\bin\java.exe"
call :use java.exe
if not defined SKEP_JAVA (
  echo skep: Java 25 or newer not found; install it, for example Temurin 25, or set SKEP_JAVA_HOME 1>&2
  exit /b 1
)
"%SKEP_JAVA%" "@%SKEP_CLIENT%\lib\java-options" %SKEP_JAVA_OPTIONS% -cp "%SKEP_CLIENT%\lib\*" io.skep.cli.Main %*
exit /b %ERRORLEVEL%

rem Sets SKEP_JAVA, unless it is set, if the program is Java 25 or newer. --full-version starts no JVM.
:use
if defined SKEP_JAVA exit /b
for /f "tokens=2 delims=.+- " %%v in ('call "%~1" --full-version 2^>nul') do if %%v geq 25 set "SKEP_JAVA=%~1"
exit /b
