"""What a measurement ran on, and what processes have spent."""

import os
import platform
import time

TICK_SECONDS = 1 / os.sysconf("SC_CLK_TCK")


def describe():
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        model = next((line.split(":", 1)[1].strip() for line in file if line.startswith("model name")), "unknown")
    return f"{platform.system()} {platform.release()}, {os.cpu_count()} cores ({model}), load {os.getloadavg()[0]:.1f}"


def cpu_seconds(pid):
    """Processor time that a process has taken since it began, in user mode and in the kernel."""
    with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) * TICK_SECONDS


def cpu_nanoseconds(pid):
    """The same, finer. The number of the clock is what clock_getcpuclockid() returns, which Python lacks."""
    return time.clock_gettime_ns(~pid << 3 | 2)


def idle_seconds() -> float:
    """The time for which the cores have been idle or have waited for a disk, added up."""
    with open("/proc/stat", encoding="ascii") as file:
        return sum(map(int, file.readline().split()[4:6])) * TICK_SECONDS


def age_seconds(pid: int) -> float:
    """The time since a process started, to within one clock tick."""
    with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as file:
        started = int(file.read().rsplit(")", 1)[1].split()[19]) * TICK_SECONDS
    return time.clock_gettime(time.CLOCK_BOOTTIME) - started


def resident_bytes(pid):
    with open(f"/proc/{pid}/statm", encoding="ascii") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def peak_resident_bytes(pid):
    with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmHWM:")) * 1024
