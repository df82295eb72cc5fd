name: payroll
schedule: "0 8 LW * *"
timezone: UTC
days: {except: [bank-holidays]}
command: payroll
